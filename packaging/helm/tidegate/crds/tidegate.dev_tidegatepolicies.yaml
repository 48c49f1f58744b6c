# TidegatePolicy. docs/reference/kubernetes.md describes its fields and how policies combine.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tidegatepolicies.tidegate.dev
  labels:
    gateway.networking.k8s.io/policy: Inherited
spec:
  group: tidegate.dev
  scope: Namespaced
  names:
    kind: TidegatePolicy
    listKind: TidegatePolicyList
    plural: tidegatepolicies
    singular: tidegatepolicy
    shortNames: [tgpolicy]
    categories: [gateway-api]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - { name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status' }
        - { name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].reason' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema:
        openAPIV3Schema:
          description: Attaches an authorizer, API keys, limits and caching to routes. If it cannot be applied, they respond with 500.
          type: object
          required: [spec]
          properties:
            apiVersion: { type: string }
            kind: { type: string }
            metadata: { type: object }
            spec:
              type: object
              x-kubernetes-validations:
                - rule: has(self.authorizer) || has(self.apiKeys) || has(self.throttle) || has(self.cache)
                  message: set at least one of authorizer, apiKeys, throttle and cache
              properties:
                targetRefs:
                  description: Objects in the policy's namespace. A rule can also name the policy in an ExtensionRef filter.
                  type: array
                  minItems: 1
                  maxItems: 16
                  items:
                    type: object
                    required: [kind, name]
                    properties:
                      group: { type: string, enum: [gateway.networking.k8s.io], default: gateway.networking.k8s.io }
                      kind: { type: string, enum: [Gateway, ListenerSet, HTTPRoute, GRPCRoute] }
                      name: &name { type: string, minLength: 1, maxLength: 253 }
                      sectionName: { description: The name of one listener or rule., type: string, minLength: 1, maxLength: 253 }
                authorizer:
                  description: Decides who may call the routes.
                  type: object
                  required: [type]
                  x-kubernetes-validations:
                    - rule: self.type != 'jwt' || (has(self.audience) && has(self.issuer) != has(self.issuers))
                      message: type jwt needs audience, and either issuer or issuers
                    - rule: (self.type == 'cognito') == has(self.userPools)
                      message: type cognito needs userPools, and no other type takes them
                    - rule: (self.type in ['introspection', 'http']) == has(self.url)
                      message: the types introspection and http need url, and no other type takes it
                  properties:
                    type:
                      description: The type none exempts routes from the authorizer of a wider policy in the same namespace.
                      type: string
                      enum: [jwt, cognito, introspection, http, none]
                    identity:
                      description: Where the credentials are, as header:NAME, query:NAME or cookie:NAME.
                      type: array
                      maxItems: 8
                      items: &text { type: string, minLength: 1, maxLength: 2048 }
                    issuer: { description: The exact value of the iss claim., type: string, minLength: 1, maxLength: 2048 }
                    issuers: &texts { type: array, minItems: 1, maxItems: 32, items: *text }
                    jwksURI: { description: The URL of the issuer's keys., type: string, maxLength: 2048, pattern: "^https?://" }
                    jwks: { description: The issuer's public keys as a JWK Set., type: string, minLength: 1, maxLength: 65536 }
                    caCertificateRefs:
                      description: Objects whose ca.crt is trusted for the issuer or the endpoint, instead of the system's authorities.
                      type: array
                      minItems: 1
                      maxItems: 8
                      items:
                        type: object
                        required: [name]
                        properties:
                          group: { type: string, enum: [""] }
                          kind: { type: string, enum: [ConfigMap, Secret], default: ConfigMap }
                          name: *name
                          namespace: *name
                    userPools: *texts
                    audience: *texts
                    algorithms: *texts
                    scopes: { description: A token needs at least one of these., type: array, minItems: 1, maxItems: 32, items: *text }
                    claims:
                      description: Required claims, each with its accepted values, or an empty list for any.
                      type: object
                      maxProperties: 32
                      additionalProperties: &list { type: array, maxItems: 64, items: *text }
                    leeway: &duration
                      description: A duration such as 30s or 1h30m.
                      type: string
                      maxLength: 32
                      pattern: '^(0|[0-9]+(\.[0-9]+)?(ns|us|ms|s|m|h|d)|([0-9]{1,5}(h|m|s|ms)){2,4})$'
                    url: { description: The endpoint to call., type: string, maxLength: 2048, pattern: "^https?://" }
                    clientID: *text
                    clientSecretRef:
                      description: The entry of a Secret that holds the secret for clientID.
                      type: object
                      required: [name, key]
                      properties: { name: *name, namespace: *name, key: *name }
                    contextHeaders: *texts
                    passCookies: { type: boolean }
                    cacheBy: { type: string, enum: [url, caller] }
                    ttl: *duration
                    timeout: *duration
                    backendHeaders:
                      description: Request headers to set for the backend, with values such as $context.authorizer.claims.sub.
                      type: object
                      maxProperties: 16
                      additionalProperties: *text
                throttle: &throttle
                  description: Rate or concurrency limits, counted across all nodes.
                  type: array
                  minItems: 1
                  maxItems: 4
                  items:
                    type: object
                    x-kubernetes-validations:
                      - rule: has(self.rate) != has(self.concurrent)
                        message: set either rate or concurrent
                    properties:
                      rate:
                        description: Requests per second, or with a unit, such as 30/m.
                        x-kubernetes-int-or-string: true
                        anyOf: [{ type: integer }, { type: string }]
                        pattern: '^[0-9]+(\.[0-9]+)?(/[smhd])?$'
                      concurrent: { type: integer, minimum: 1, maximum: 1000000000 }
                      burst: { type: integer, minimum: 1, maximum: 1000000000 }
                      algorithm: { type: string, enum: [token_bucket, gcra, sliding_window] }
                      by:
                        description: Count separately for each client, api_key, header:NAME, query:NAME or claim:NAME.
                        type: array
                        maxItems: 8
                        items: { type: string, maxLength: 256, pattern: "^(client|api_key|(header|query|claim):.+)$" }
                      ipv4Prefix: { type: integer, minimum: 8, maximum: 32 }
                      ipv6Prefix: { type: integer, minimum: 16, maximum: 128 }
                      except: { description: Networks that are not limited., type: array, maxItems: 64, items: *text }
                      scope: { type: string, enum: [cluster, node] }
                      dryRun: { type: boolean }
                      fields: { description: Whether responses have RateLimit headers., type: boolean }
                apiKeys:
                  description: Requires a key in x-api-key. Its throttle and quota apply to each key separately.
                  type: object
                  required: [secretRefs]
                  properties:
                    secretRefs:
                      description: Each entry of these Secrets is one key. Another namespace needs a ReferenceGrant.
                      type: array
                      minItems: 1
                      maxItems: 64
                      items:
                        type: object
                        required: [name]
                        properties: { name: *name, namespace: *name }
                    throttle: *throttle
                    quota:
                      type: object
                      required: [limit, period]
                      properties:
                        limit: { type: integer, format: int64, minimum: 1, maximum: 4000000000 }
                        period: { type: string, enum: [day, week, month] }
                        offset: { type: integer, minimum: 0, maximum: 27 }
                cache:
                  description: Stores responses in the cache that all nodes share (RFC 9111).
                  type: object
                  properties:
                    enabled: { type: boolean }
                    defaultTTL: *duration
                    maximumTTL: *duration
                    negativeTTL: *duration
                    statusTTL: { description: TTLs by status or class., type: object, maxProperties: 32, additionalProperties: *duration }
                    heuristics: { type: boolean }
                    staleWhileRevalidate: *duration
                    staleIfError: *duration
                    bodyMax:
                      description: The largest body to store, such as 1Mi or 500KB.
                      type: string
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?(B|[KMGT](i|B|iB))?$'
                    key:
                      type: object
                      properties: { host: { type: boolean }, method: { type: boolean }, query: *list, headers: *list }
                    purgeMethod: { type: boolean }
                    bypass: *list
                    ignoreCredentials: { type: array, maxItems: 3, items: { type: string, enum: [cookie, x-api-key, certificate] } }
            status:
              type: object
              properties:
                conditions: &conditions
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: *name
                      status: { type: string, enum: ["True", "False", Unknown] }
                      reason: *name
                      message: { type: string, maxLength: 32768 }
                      observedGeneration: { type: integer, format: int64, minimum: 0 }
                      lastTransitionTime: { type: string, format: date-time }
                ancestors:
                  description: The policy's conditions for each Gateway that it affects.
                  type: array
                  maxItems: 16
                  items:
                    type: object
                    required: [ancestorRef, controllerName, conditions]
                    properties:
                      ancestorRef:
                        type: object
                        required: [name]
                        properties: { group: *name, kind: *name, namespace: *name, name: *name }
                      controllerName: *name
                      conditions: *conditions
