# Cases for TranslatorTests, model-labelled from the Gateway API v1.6 specification. They complement the conformance tests.
# `KIND NAMESPACE/NAME [YEAR CREATED]` maps to the object's spec, or to the whole object if it has none. `PEM` stands for a certificate.
# Each case changes `base`. Each line of `has` must occur in TranslatedCluster's summary, and no line of `lacks`.
base:
  GatewayClass ours: { controllerName: tidegate.dev/gateway-controller }
  Namespace shop: {}
  Namespace team: {}
  Gateway shop/public:
    gatewayClassName: ours
    allowedListeners: { namespaces: { from: All } }
    listeners: [&http { name: http, port: 80, protocol: HTTP, allowedRoutes: { namespaces: { from: All } } }]
  Service shop/web: { ports: [{ name: http, port: 80 }] }
  Service team/web: { ports: [{ port: 80 }] }
  EndpointSlice shop/web-1: &slice
    metadata: { labels: { kubernetes.io/service-name: web } }
    addressType: IPv4
    ports: [{ name: http, port: 3000 }]
    endpoints: [{ addresses: [10.0.0.1] }]
  Secret shop/tls: { data: { tls.crt: PEM, tls.key: PEM } }
  Secret shop/keys: { data: { ada: "aaaaaaaaaaaaaaaaaaaa\n" } }
  ConfigMap shop/ca: { data: { ca.crt: PEM } }
  HTTPRoute shop/cart:
    parentRefs: &public [{ name: public, namespace: shop }]
    rules:
      - &web { backendRefs: [{ name: web, port: 80 }] }
      - { <<: *web, name: admin, matches: &admin [{ path: { value: /admin } }] }

cases:
  a route is served and no Secret is read:
    has: |
      Gateway shop/public: Programmed True
      Gateway shop/public at http: attachedRoutes 1
      httproute/shop/cart / on shop/public/http for *
      httproute/shop/cart /: shop/web:80.
      upstream shop/web:80: [10.0.0.1:3000] plain
    lacks: watch
  the class of another controller is left alone:
    GatewayClass ours: { controllerName: example.com/other }
    lacks: |
      shop/cart
      port 80
      public-tidegate
  a refused Gateway keeps its Service:
    Gateway shop/public: { gatewayClassName: ours, listeners: [*http], newField: All }
    has: |
      Gateway shop/public: Accepted False Invalid `newField` is not supported
      Service shop/public-tidegate: 80 to 80
    lacks: port 80
  an IPv6 address is compared in its short form:
    Gateway shop/other: { gatewayClassName: ours, listeners: [*http], addresses: [{ value: "2001:0DB8:0:0:0:0:0:1" }] }
    has: has not assigned 2001:db8::1 to
  Service names are valid and free:
    Service team/edge-tidegate: { ports: [{ port: 1 }] }
    Gateway team/1.example: { gatewayClassName: ours, listeners: [*http] }
    Gateway team/edge: { gatewayClassName: ours, listeners: [*http] }
    has: |
      Service team/gw-1-example-tidegate-
      Service team/edge-tidegate-
  neither of two protocols wins a port of one Gateway:
    Gateway shop/public:
      gatewayClassName: ours
      listeners: [*http, &https { name: https, port: 80, protocol: HTTPS, tls: { certificateRefs: [{ name: tls }] } }]
    has: |
      at http: Conflicted True ProtocolConflict
      at https: Conflicted True ProtocolConflict
    lacks: "port 80:"
  an invalid listener keeps its host from a wider one:
    Gateway shop/public:
      gatewayClassName: ours
      listeners: [*https, { <<: *https, name: strict, hostname: a.test, tls: { certificateRefs: [{ name: tls }], options: { min: "1.3" } } }]
    has: |
      at strict: Accepted False UnsupportedValue tls: `options` is not supported
      at https: OverlappingTLSConfig True
      port 80: shop/public/strict (invalid) for a.test
      port 80: certificate for *
    lacks: certificate for a.test
  the older ListenerSet wins a host:
    ListenerSet shop/extra: &set { parentRef: { name: public, namespace: shop }, listeners: [{ <<: *http, hostname: b.test }] }
    ListenerSet team/extra 2020: *set
    has: |
      port 80: listenerset/team/extra/http for b.test
      ListenerSet shop/extra at http: Conflicted True HostnameConflict
      attachedListenerSets 1
  a ListenerSet needs the consent of its Gateway:
    Gateway shop/other: { gatewayClassName: ours, listeners: [*http] }
    ListenerSet shop/extra: { parentRef: { name: other }, listeners: [*https] }
    HTTPRoute shop/cart: { parentRefs: [{ kind: ListenerSet, name: extra }], rules: [*web] }
    has: |
      ListenerSet shop/extra: Accepted False NotAllowed
      shop/cart at extra: Accepted False NoMatchingParent
    lacks: watch
  expressions select namespaces:
    Namespace team: { metadata: { labels: { tier: web } } }
    Gateway shop/public:
      gatewayClassName: ours
      listeners:
        - <<: *http
          allowedRoutes: { namespaces: { from: Selector, selector: { matchExpressions: [{ key: tier, operator: In, values: [web] }] } } }
    HTTPRoute team/app: &plain { parentRefs: *public, rules: [*web] }
    has: |
      team/app at public: Accepted True
      shop/cart at public: Accepted False NotAllowedByListeners

  an invalid backend fails its share only:
    ReferenceGrant team/grant:
      from: [{ group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop }]
      to: [{ group: "", kind: Service, name: web }]
    HTTPRoute shop/cart:
      parentRefs: *public
      rules: [{ backendRefs: [{ name: web, namespace: team, port: 80, weight: 3 }, { name: db, namespace: team, port: 80 }] }]
    has: |
      cart /: team/web:80, weight 3.
      cart /: 500.
      ResolvedRefs False RefNotPermitted
  an ExternalName cannot lead to another namespace:
    Service shop/web: { type: ExternalName, externalName: web.team.svc }
    has: "cart /: 500."
    lacks: upstream
  only ready endpoints get requests:
    EndpointSlice shop/web-2:
      <<: *slice
      endpoints:
        - { addresses: [10.0.0.1] }
        - { addresses: [10.0.0.2], conditions: { ready: false } }
        - &leaving { addresses: [10.0.0.3], conditions: { ready: false, serving: true, terminating: true } }
    EndpointSlice shop/web-3: { <<: *slice, addressType: IPv6, endpoints: [{ addresses: ["fd00::1"] }] }
    has: "[10.0.0.1:3000]"
  terminating endpoints are the last resort:
    EndpointSlice shop/web-1: { <<: *slice, endpoints: [*leaving] }
    has: "[10.0.0.3:3000]"
  an invalid rule is dropped unless it is protected:
    HTTPRoute shop/cart:
      parentRefs: *public
      rules:
        - *web
        - { <<: *web, matches: [{ path: { type: RegularExpression, value: "/(" } }] }
        - { <<: *web, matches: *admin, filters: [{ type: ExternalAuth }] }
    has: |
      PartiallyInvalid True UnsupportedValue Dropped Rule: rules[1]: matches[0]: `/(` is not a valid regular expression
      rules[2]: filters[0]: the filter type ExternalAuth is not supported
      cart /admin: 500.
      cart /: shop/web:80.
    lacks: cart ~
  a route without a valid rule is not accepted:
    HTTPRoute shop/cart:
      parentRefs: *public
      rules: [{ <<: *web, filters: [{ type: RequestHeaderModifier, requestHeaderModifier: { set: [{ name: a, value: "b\r\nc: d" }] } }] }]
    has: |
      cart at public: Accepted False UnsupportedValue
      attachedRoutes 0
    lacks: httproute/
  the settings of a rule and its backend are merged:
    HTTPRoute shop/cart:
      parentRefs: [{ name: public, sectionName: http }, { name: public, port: 80 }]
      rules:
        - timeouts: { request: 1m500ms }
          sessionPersistence: { sessionName: s, absoluteTimeout: 1h, cookieConfig: { lifetimeType: Permanent } }
          filters:
            - { type: RequestHeaderModifier, requestHeaderModifier: { set: [{ name: a, value: rule }, { name: Host, value: h.test }] } }
            - { type: RequestMirror, requestMirror: { backendRef: { name: web, port: 80 }, fraction: { numerator: 1, denominator: 8 } } }
            - { type: RequestMirror, requestMirror: { backendRef: { name: gone, port: 80 } } }
          backendRefs:
            - { name: web, port: 80, filters: [{ type: RequestHeaderModifier, requestHeaderModifier: { set: [{ name: A, value: own }] } }] }
    has: |
      shop/web:80, mirror shop/web:80 12.5, timeout 60.5 seconds, host h.test, s, Path=/, HttpOnly, Max-Age=3600, set A=own.
      ResolvedRefs False BackendNotFound rules[0]: RequestMirror
      attachedRoutes 1
  gRPC methods become paths:
    GRPCRoute shop/calls:
      parentRefs: *public
      rules:
        - <<: *web
          matches:
            - { method: { service: a.B, method: C } }
            - { method: { service: a.B } }
            - { method: { method: C } }
            - { method: { type: RegularExpression, service: "^a|b$" } }
    has: "calls =/a.B/C or /a.B or ~/[^/]+/(?:C) or ~/(?:a|b)/[^/]+: shop/web:80+h2."
  the older of an HTTPRoute and a GRPCRoute gets their host:
    HTTPRoute team/app: &hosted { <<: *plain, hostnames: [a.test] }
    GRPCRoute shop/calls 2020: *hosted
    has: |
      team/app at public: Accepted False HostnameConflict
      shop/calls at public: Accepted True
  a route that has lost its host displaces no other:
    HTTPRoute team/app 2019: *hosted
    GRPCRoute shop/calls 2020: *hosted
    HTTPRoute shop/cart: *hosted
    has: |
      shop/calls at public: Accepted False HostnameConflict
      shop/cart at public: Accepted True
  an invalid route displaces no other:
    HTTPRoute team/app: *hosted
    GRPCRoute shop/calls 2020: { <<: *hosted, rules: [{ matches: [{ method: { type: RegularExpression, service: "(" } }] }] }
    has: "team/app at public: Accepted True"
  a default Gateway takes the routes that ask for one and that it allows:
    Gateway shop/other: { gatewayClassName: ours, defaultScope: All, listeners: [{ name: http, port: 80, protocol: HTTP }] }
    HTTPRoute shop/cart: &defaulted { useDefaultGateways: All, rules: [*web] }
    HTTPRoute team/app: *defaulted
    GRPCRoute shop/calls: { useDefaultGateways: None, rules: [*web] }
    has: |
      shop/cart at other: Accepted True
      team/app at other: Accepted False NotAllowedByListeners
    lacks: |
      at public
      shop/calls
  a route cannot lead back to its Gateway:
    HTTPRoute shop/cart: { parentRefs: *public, rules: [{ backendRefs: [{ name: public-tidegate, port: 80 }] }] }
    has: |
      Service shop/public-tidegate leads back to Gateway shop/public
      cart /: 500.

  each Gateway presents its own certificate to a backend:
    Gateway shop/other: { gatewayClassName: ours, listeners: [*http], tls: { backend: { clientCertificateRef: { name: tls } } } }
    HTTPRoute shop/cart: { parentRefs: [{ name: public }, { name: other }], rules: [*web] }
    BackendTLSPolicy shop/tls: &tls { targetRefs: [{ name: web }], validation: { hostname: web.test, caCertificateRefs: [{ name: ca }] } }
    has: |
      upstream shop/web:80+tls: [10.0.0.1:3000] web.test
      upstream shop/web:80+tls+gateway/shop/other: [10.0.0.1:3000] web.test
      BackendTLSPolicy shop/tls at other: Accepted True
    lacks: plain
  a misspelled port of a BackendTLSPolicy does not mean plain text:
    BackendTLSPolicy shop/tls: { <<: *tls, targetRefs: [{ name: web, sectionName: htp }] }
    has: |
      Accepted False TargetNotFound
      cart /: 500.

  limits add up and the narrowest other section wins:
    TidegatePolicy shop/wide: &wide
      targetRefs: [{ kind: Gateway, name: public }]
      authorizer: &jwt { type: jwt, issuer: "https://i.test", audience: [a], backendHeaders: { x-user: $context.authorizer.claims.sub } }
      throttle: [{ rate: 100 }]
    TidegatePolicy shop/p:
      targetRefs: [{ kind: HTTPRoute, name: cart, sectionName: admin }]
      authorizer: { type: none }
      apiKeys: { secretRefs: [{ name: keys }] }
      throttle: [{ rate: 5/m }]
      cache: { defaultTTL: 2s }
    has: |
      cart /: shop/web:80, authorizer policy/shop/wide, limit 100, set x-user=$context.authorizer.claims.sub.
      cart /admin: shop/web:80, keys policy/shop/p, limit 100, limit 5, cache 2.0 seconds, remove x-user.
      keys policy/shop/p: ["shop/keys/ada"]
      TidegatePolicy shop/p at public: Accepted True
  a ListenerSet inherits the policy of its Gateway:
    TidegatePolicy shop/wide: *wide
    ListenerSet team/extra: *set
    HTTPRoute team/app: { parentRefs: [{ kind: ListenerSet, name: extra }], rules: [*web] }
    has: "app /: team/web:80, authorizer policy/shop/wide"
  another namespace cannot lift a protection:
    TidegatePolicy shop/wide: *wide
    HTTPRoute team/app: *plain
    TidegatePolicy team/p: { targetRefs: [{ kind: HTTPRoute, name: app }], authorizer: { type: none } }
    has: |
      app /: 500.
      cart /: shop/web:80, authorizer
      TidegatePolicy team/p: Accepted False Conflicted
      TidegatePolicy shop/wide: Accepted True
  two authorizers for one target conflict:
    TidegatePolicy shop/wide 2020: *wide
    TidegatePolicy shop/p: *wide
    has: |
      TidegatePolicy shop/p: Accepted False Conflicted
      cart /: 500.
  too many limits fail closed:
    TidegatePolicy shop/wide: *wide
    TidegatePolicy shop/p:
      targetRefs: &cart [{ kind: HTTPRoute, name: cart }]
      throttle: [{ rate: 1 }, { rate: 2 }, { rate: 3 }, { rate: 4 }]
    has: |
      more than 4 limits
      cart /: 500.
  a misspelled rule fails the whole route:
    TidegatePolicy shop/p: { targetRefs: [{ kind: HTTPRoute, name: cart, sectionName: admn }], authorizer: *jwt }
    has: |
      Accepted False TargetNotFound HTTPRoute shop/cart has no rule named admn
      cart /admin: 500.
  a filter requires its policy:
    TidegatePolicy shop/p: { throttle: [{ rate: 7 }] }
    HTTPRoute shop/cart:
      parentRefs: *public
      rules:
        - { <<: *web, filters: [{ type: ExtensionRef, extensionRef: { group: tidegate.dev, kind: TidegatePolicy, name: p } }] }
        - { <<: *web, matches: *admin, filters: [{ type: ExtensionRef, extensionRef: { kind: TidegatePolicy, name: wide } }] }
    has: |
      cart /: shop/web:80, limit 7.
      cart /admin: 500.
      ResolvedRefs False InvalidPolicy TidegatePolicy shop/wide does not exist
  the keys of another namespace need a grant:
    HTTPRoute team/app: *plain
    TidegatePolicy team/p: { targetRefs: [{ kind: HTTPRoute, name: app }], apiKeys: { secretRefs: [{ name: keys, namespace: shop }] } }
    has: |
      TidegatePolicy team/p: ResolvedRefs False RefNotPermitted
      app /: 500.
    lacks: watch
  an invalid key is named but not shown:
    Secret shop/keys: { data: { ada: hunter2 } }
    TidegatePolicy shop/p: { targetRefs: *cart, apiKeys: { secretRefs: [{ name: keys }] } }
    has: "`ada` of Secret shop/keys is not a key"
    lacks: hunter2
  errors use the names of the resource:
    TidegatePolicy shop/p: { targetRefs: *cart, cache: { defaultTTL: 5x } }
    TidegatePolicy team/p: { apiKeys: { quota: { limit: 1, period: day, offset: 3 } } }
    TidegatePolicy shop/wide: { authorizer: { <<: *jwt, jwksURI: "http://i.test/keys" } }
    has: |
      Accepted False Invalid cache.defaultTTL:
      Accepted False Invalid apiKeys.quota.offset:
      Accepted False Invalid authorizer.jwksURI: uses plain HTTP
  a policy cannot use the files, functions or environment of the node:
    TidegatePolicy shop/p: { authorizer: { type: http, url: "https://a.test", trust: ca.pem } }
    TidegatePolicy team/p: { authorizer: { type: lambda, function: check } }
    TidegatePolicy shop/wide: { authorizer: { type: http, url: "https://a.test/${HOME}" } }
    has: |
      authorizer.trust: is not available in a policy
      authorizer.type: must be
      https://a.test/${HOME}
  a policy without effect says so:
    HTTPRoute team/app: { parentRefs: [{ name: absent }], rules: [*web] }
    Gateway shop/other: { gatewayClassName: theirs, listeners: [*http] }
    TidegatePolicy team/p: { targetRefs: [{ kind: HTTPRoute, name: app }], authorizer: *jwt }
    TidegatePolicy shop/p: { authorizer: *jwt }
    TidegatePolicy shop/wide: { targetRefs: [{ kind: HTTPRoute, name: cart }, { kind: Gateway, name: other }], authorizer: *jwt }
    has: |
      team/p: Accepted False NotAttached HTTPRoute team/app
      shop/p: Accepted False NotAttached the policy has no `targetRefs`
      shop/wide: Accepted True
      shop/wide: ResolvedRefs False NotAttached Gateway shop/other
  an invalid match does not open the other matches of a protected rule:
    TidegatePolicy shop/p: { targetRefs: [{ kind: HTTPRoute, name: cart, sectionName: admin }], authorizer: *jwt }
    HTTPRoute shop/cart:
      parentRefs: *public
      rules: [*web, { <<: *web, name: admin, matches: [{ path: { type: RegularExpression, value: "/(" } }, { path: { value: /admin } }] }]
    has: |
      cart /admin: 500.
      TidegatePolicy shop/p at public: Accepted True
  durations and sizes can be written as elsewhere in Kubernetes:
    TidegatePolicy shop/p: { targetRefs: *cart, cache: { defaultTTL: 1h30m, statusTTL: { 4xx: 1m30s }, bodyMax: 1Mi } }
    has: cache 5400.0 seconds
  a misspelled variable is named:
    TidegatePolicy shop/p: { targetRefs: *cart, authorizer: { <<: *jwt, backendHeaders: { a: $context.authoriser.sub } } }
    has: "authorizer.backendHeaders.a: `$context.authoriser.sub` is not"
