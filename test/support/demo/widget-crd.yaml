apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: widgets.example.dev
spec:
  group: example.dev
  scope: Namespaced
  names:
    kind: Widget
    listKind: WidgetList
    plural: widgets
    singular: widget
    shortNames: [wd]
    categories: [gadgets]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      selectableFields:
        - jsonPath: .spec.tenantId
      additionalPrinterColumns:
        - name: Tenant
          type: string
          jsonPath: .spec.tenantId
          priority: 1
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Replicas
          type: integer
          jsonPath: .spec.replicas
        - name: Seen
          type: date
          jsonPath: .status.seenAt
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: Widget is a thing with parts.
          required: [spec]
          properties:
            spec:
              type: object
              description: What is wanted.
              required: [tenantId]
              x-kubernetes-validations:
                - rule: self.tenantId == oldSelf.tenantId
                  message: tenantId is immutable
                  fieldPath: .tenantId
                - rule: "!has(self.parts) || self.parts.size() <= self.replicas"
                  messageExpression: "'too many parts for ' + self.mode"
              properties:
                tenantId:
                  type: string
                  pattern: ^[0-9a-f]{32}$
                  description: The tenant, 32 lower-case hex digits.
                replicas:
                  type: integer
                  minimum: 1
                  maximum: 5
                  default: 3
                  description: How many.
                mode:
                  type: string
                  enum: [Automatic, Propose]
                  default: Automatic
                interval:
                  type: string
                  format: duration
                  x-kubernetes-validations:
                    - rule: self >= duration('15s')
                      message: must be 15s at least
                tags:
                  type: array
                  items: { type: string, maxLength: 8 }
                  maxItems: 4
                  x-kubernetes-list-type: set
                parts:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [id]
                  maxItems: 8
                  items:
                    type: object
                    required: [id]
                    x-kubernetes-validations:
                      - rule: "!has(oldSelf.url) || has(self.url) && self.url == oldSelf.url"
                        message: url cannot be changed
                    properties:
                      id: { type: string, maxLength: 32 }
                      url:
                        type: string
                        maxLength: 256
                        x-kubernetes-validations:
                          - rule: isURL(self) && url(self).getScheme() in ['http', 'https']
                            message: must be an http or https URL
                      weight: { type: integer, default: 1 }
                limits:
                  type: object
                  additionalProperties: { type: integer }
                owner:
                  type: object
                  x-kubernetes-map-type: atomic
                  properties:
                    name: { type: string }
                    key: { type: string }
                extra:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    known: { type: string }
                port:
                  x-kubernetes-int-or-string: true
            status:
              type: object
              properties:
                message: { type: string }
                seenAt: { type: string, format: date-time }
                observedGeneration: { type: integer, format: int64 }
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string, enum: ["True", "False", Unknown] }
                      reason: { type: string }
                      message: { type: string }
                      lastTransitionTime: { type: string, format: date-time }
