// What idle operators ask of an API server, with client-go's defaults. Each has its own connection, a leader election and three informers.
//
//	operator-load KUBECONFIG SERVER,NAMESPACE,GROUP,RESOURCE...
//
// It prints "ready" when all lead and have filled their caches, and fails when one loses its lease.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

var coreResources = []string{"secrets", "configmaps", "services", "nodes"}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func runOperator(config *rest.Config, namespace, core string, custom schema.GroupVersionResource, ready func()) {
	config.Dial = (&net.Dialer{}).DialContext // keeps client-go from sharing a connection
	connection := must(rest.HTTPClientFor(config))
	client := must(kubernetes.NewForConfigAndClient(config, connection))
	typed := informers.NewSharedInformerFactory(client, 0)
	typed.Core().V1().Pods().Informer()
	must(typed.ForResource(schema.GroupVersionResource{Version: "v1", Resource: core}))
	untyped := dynamicinformer.NewDynamicSharedInformerFactory(must(dynamic.NewForConfigAndClient(config, connection)), 0)
	untyped.ForResource(custom)

	leaderelection.RunOrDie(context.Background(), leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  metav1.ObjectMeta{Namespace: namespace, Name: "operator"},
			Client:     client.CoordinationV1(),
			LockConfig: resourcelock.ResourceLockConfig{Identity: namespace},
		},
		LeaseDuration: 15 * time.Second,
		RenewDeadline: 10 * time.Second,
		RetryPeriod:   2 * time.Second,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				typed.Start(ctx.Done())
				untyped.Start(ctx.Done())
				typed.WaitForCacheSync(ctx.Done())
				untyped.WaitForCacheSync(ctx.Done())
				ready()
			},
			OnStoppedLeading: func() { log.Fatalf("the operator of %s lost its lease", namespace) },
		},
	})
}

func main() {
	const usage = "usage: operator-load KUBECONFIG SERVER,NAMESPACE,GROUP,RESOURCE..."
	if len(os.Args) < 3 {
		log.Fatal(usage)
	}
	var ready sync.WaitGroup
	for i, argument := range os.Args[2:] {
		fields := strings.Split(argument, ",")
		if len(fields) != 4 {
			log.Fatal(usage)
		}
		ready.Add(1)
		custom := schema.GroupVersionResource{Group: fields[2], Version: "v1", Resource: fields[3]}
		go runOperator(must(clientcmd.BuildConfigFromFlags(fields[0], os.Args[1])), fields[1], coreResources[i%len(coreResources)], custom, ready.Done)
		time.Sleep(2 * time.Second / time.Duration(len(os.Args)-2)) // independent programs do not renew at the same moment
	}
	ready.Wait()
	fmt.Println("ready")
	select {}
}
