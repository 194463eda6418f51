apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: recipes.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Recipe, plural: recipes}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              eggs: {type: integer}
              course: {type: string, enum: [main, dessert], default: main}
          status: {type: object, properties: {cooked: {type: integer}}}
