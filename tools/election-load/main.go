// Leader elections of client-go, with two candidates each. A candidate that loses its lease runs again.
//
//	election-load KUBECONFIG HOST:PORT,... LEASE/DEADLINE/RETRY...
//
// The times are in seconds. It prints "acquired", "lost" or "overlap" (two leaders at once), and the name of the Lease.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

type election struct {
	name                   string
	lease, deadline, retry time.Duration
	leaders                atomic.Int32
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Connects to the first server that accepts, as a load balancer would.
func dialer(servers []string, first int) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (connection net.Conn, err error) {
		for i := range servers {
			if connection, err = (&net.Dialer{}).DialContext(ctx, network, servers[(first+i)%len(servers)]); err == nil {
				break
			}
		}
		return
	}
}

func (e *election) runCandidate(config *rest.Config, identity string) {
	for life := 0; ; life++ {
		lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, "default", e.name,
			resourcelock.ResourceLockConfig{Identity: fmt.Sprint(identity, "-", life)}, config, e.deadline*time.Second)
		check(err)
		leaderelection.RunOrDie(context.Background(), leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: e.lease * time.Second, RenewDeadline: e.deadline * time.Second, RetryPeriod: e.retry * time.Second,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(context.Context) {
					if e.leaders.Add(1) > 1 {
						fmt.Println("overlap", e.name)
					}
					fmt.Println("acquired", e.name)
				},
				OnStoppedLeading: func() {
					e.leaders.Add(-1)
					fmt.Println("lost", e.name)
				},
			},
		})
	}
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: election-load KUBECONFIG HOST:PORT,... LEASE/DEADLINE/RETRY...")
	}
	servers := strings.Split(os.Args[2], ",")
	for i, times := range os.Args[3:] {
		e := &election{}
		_, err := fmt.Sscanf(times, "%d/%d/%d", &e.lease, &e.deadline, &e.retry)
		check(err)
		e.name = fmt.Sprintf("election-%d-%ds", i, e.lease)
		for candidate := 0; candidate < 2; candidate++ {
			config, err := clientcmd.BuildConfigFromFlags("", os.Args[1])
			check(err)
			config.ServerName = "kubernetes"
			config.Dial = dialer(servers, i+candidate)
			go e.runCandidate(config, fmt.Sprint("candidate-", candidate))
			time.Sleep(100 * time.Millisecond) // independent programs do not renew at the same moment
		}
	}
	select {}
}
