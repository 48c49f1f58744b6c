HTTPRouteExactPathMatching:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-exact-path-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [exact-matching], resolved: true}
    - {send: GET /one, backend: infra-backend-v1}
    - {send: GET /two, backend: infra-backend-v2}
    - {send: GET /, status: 404}
    - {send: GET /one/example, status: 404}
    - {send: GET /two/, status: 404}
    - {send: GET /Two, status: 404}

HTTPRouteHeaderMatching:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-header-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [header-matching], resolved: true}
    - {send: GET /, headers: {Version: one}, backend: infra-backend-v1}
    - {send: GET /, headers: {Version: two}, backend: infra-backend-v2}
    - {send: GET /, headers: {Version: two, Color: orange}, backend: infra-backend-v1}
    - {send: GET /, headers: {Version: two, Color: blue}, backend: infra-backend-v2}
    - {send: GET /, headers: {Color: orange}, status: 404}
    - {send: GET /, headers: {Some-Other-Header: one}, status: 404}
    - {send: GET /, headers: {Color: blue}, backend: infra-backend-v1}
    - {send: GET /, headers: {Color: green}, backend: infra-backend-v1}
    - {send: GET /, headers: {Color: red}, backend: infra-backend-v2}
    - {send: GET /, headers: {Color: yellow}, backend: infra-backend-v2}
    - {send: GET /, headers: {Color: purple}, status: 404}

HTTPRouteHostnameIntersection:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-hostname-intersection.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: httproute-hostname-intersection}
    - accepted:
        - specific-host-matches-listener-specific-host
        - specific-host-matches-listener-wildcard-host
        - wildcard-host-matches-listener-specific-host
        - wildcard-host-matches-listener-wildcard-host
      resolved: true
    - {send: GET /s1, host: very.specific.com, backend: infra-backend-v1}
    - {send: GET /s1, host: 'very.specific.com:1234', backend: infra-backend-v1}
    - {send: GET /s1, host: non.matching.com, status: 404}
    - {send: GET /s1, host: foo.nonmatchingwildcard.io, status: 404}
    - {send: GET /s1, host: foo.wildcard.io, status: 404}
    - {send: GET /non-matching-prefix, host: very.specific.com, status: 404}
    - {send: GET /s2, host: foo.wildcard.io, backend: infra-backend-v2}
    - {send: GET /s2, host: bar.wildcard.io, backend: infra-backend-v2}
    - {send: GET /s2, host: foo.bar.wildcard.io, backend: infra-backend-v2}
    - {send: GET /s2, host: non.matching.com, status: 404}
    - {send: GET /s2, host: wildcard.io, status: 404}
    - {send: GET /s2, host: very.specific.com, status: 404}
    - {send: GET /non-matching-prefix, host: foo.wildcard.io, status: 404}
    - {send: GET /s3, host: very.specific.com, backend: infra-backend-v3}
    - {send: GET /s3, host: non.matching.com, status: 404}
    - {send: GET /s3, host: foo.specific.com, status: 404}
    - {send: GET /s3, host: foo.wildcard.io, status: 404}
    - {send: GET /non-matching-prefix, host: very.specific.com, status: 404}
    - {send: GET /s4, host: foo.anotherwildcard.io, backend: infra-backend-v1}
    - {send: GET /s4, host: bar.anotherwildcard.io, backend: infra-backend-v1}
    - {send: GET /s4, host: foo.bar.anotherwildcard.io, backend: infra-backend-v1}
    - {send: GET /s4, host: anotherwildcard.io, status: 404}
    - {send: GET /s4, host: foo.wildcard.io, status: 404}
    - {send: GET /s4, host: very.specific.com, status: 404}
    - {send: GET /non-matching-prefix, host: foo.anotherwildcard.io, status: 404}
    - object: HTTPRoute no-intersecting-hosts
      parent: Gateway httproute-hostname-intersection
      conditions: [Accepted False NoMatchingListenerHostname]
      qualified: true
    - {send: GET /s5, host: specific.but.wrong.com, status: 404}
    - {send: GET /s5, host: wildcard.io, status: 404}
    - object: Gateway httproute-hostname-intersection
      all_listeners:
        listener-1: {routes: 2, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}
        listener-2: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}
        listener-3: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}
    - {gateway: httproute-hostname-intersection-all}
    - {accepted: [httproute-hostname-intersection-all], resolved: true}
    - {send: GET /, host: first.com, backend: infra-backend-v2}
    - {send: GET /, host: sub.first.com, backend: infra-backend-v2}
    - {send: GET /, host: second.com, backend: infra-backend-v2}
    - {send: GET /, host: sub.second.com, backend: infra-backend-v2}
    - {send: GET /, host: third.com, status: 404}
    - {send: GET /, host: sub.third.com, status: 404}

HTTPRouteHTTPSListenerDetectMisdirectedRequests:
  features: [Gateway, GatewayHTTPSListenerDetectMisdirectedRequests, HTTPRoute]
  manifests: [httproute-https-listener-detect-misdirected-requests.yaml]
  steps:
    - {gateway: same-namespace-with-https-listener}
    - accepted:
        - https-listener-detect-misdirected-requests-test-1
        - https-listener-detect-misdirected-requests-test-2
        - https-listener-detect-misdirected-requests-test-3
        - https-listener-detect-misdirected-requests-test-4
      resolved: true
    - {send: GET /detect-misdirected-requests, host: example.org, sni: example.org, http2: true, backend: infra-backend-v1}
    - {send: GET /detect-misdirected-requests, host: second-example.org, sni: example.org, http2: true, status: 421}
    - {send: GET /detect-misdirected-requests, host: unknown-example.org, sni: example.org, http2: true, status: 404}
    - {send: GET /detect-misdirected-requests, host: second-example.org, sni: second-example.org, http2: true, backend: infra-backend-v2}
    - {send: GET /detect-misdirected-requests, host: example.org, sni: second-example.org, http2: true, status: 421}
    - {send: GET /detect-misdirected-requests, host: unknown-example.org, sni: second-example.org, http2: true, status: 421}
    - send: GET /detect-misdirected-requests
      host: third-example.wildcard.org
      sni: third-example.wildcard.org
      http2: true
      backend: infra-backend-v3
    - send: GET /detect-misdirected-requests
      host: fith-example.wildcard.org
      sni: third-example.wildcard.org
      http2: true
      backend: infra-backend-v3
    - {send: GET /detect-misdirected-requests, host: fourth-example.wildcard.org, sni: third-example.wildcard.org, http2: true, status: 421}
    - {send: GET /detect-misdirected-requests, host: second-example.org, sni: third-example.wildcard.org, http2: true, status: 421}
    - {send: GET /detect-misdirected-requests, host: unknown-example.org, sni: third-example.wildcard.org, http2: true, status: 421}
    - send: GET /detect-misdirected-requests
      host: fourth-example.wildcard.org
      sni: fourth-example.wildcard.org
      http2: true
      backend: infra-backend-v1
    - {send: GET /detect-misdirected-requests, host: fith-example.wildcard.org, sni: fourth-example.wildcard.org, http2: true, status: 421}
    - {send: GET /detect-misdirected-requests, host: example.org, sni: unknown-example.org, http2: true, backend: infra-backend-v1}
    - {send: GET /detect-misdirected-requests, host: unknown-example.org, sni: unknown-example.org, http2: true, status: 404}

HTTPRouteHTTPSListener:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-https-listener.yaml]
  steps:
    - {gateway: same-namespace-with-https-listener}
    - {accepted: [httproute-https-test, httproute-https-test-no-hostname], resolved: true}
    - {send: GET /, host: example.org, sni: example.org, backend: infra-backend-v1}
    - {send: GET /, host: unknown-example.org, sni: unknown-example.org, status: 404}
    - {send: GET /, host: second-example.org, sni: second-example.org, backend: infra-backend-v2}

HTTPRouteListenerHostnameMatching:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-listener-hostname-matching.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: httproute-listener-hostname-matching}
    - {accepted: [backend-v1, backend-v2, backend-v3], resolved: true}
    - {send: GET /, host: bar.com, backend: infra-backend-v1}
    - {send: GET /, host: foo.bar.com, backend: infra-backend-v2}
    - {send: GET /, host: baz.bar.com, backend: infra-backend-v3}
    - {send: GET /, host: boo.bar.com, backend: infra-backend-v3}
    - {send: GET /, host: multiple.prefixes.bar.com, backend: infra-backend-v3}
    - {send: GET /, host: multiple.prefixes.foo.com, backend: infra-backend-v3}
    - {send: GET /, host: foo.com, status: 404}
    - {send: GET /, host: no.matching.host, status: 404}

HTTPRouteListenerPortMatching:
  features: [Gateway, HTTPRoute, HTTPRouteParentRefPort]
  manifests: [httproute-listener-port-matching.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: httproute-listener-port-matching}
    - {accepted: [backend-v1, backend-v2, backend-v3], resolved: true}
    - {send: GET /, host: foo.com, backend: infra-backend-v1, port: 80}
    - {send: GET /, host: 'foo.com:8080', backend: infra-backend-v2, port: 8080}
    - {send: GET /, host: 'bar.com:8080', backend: infra-backend-v2, port: 8080}
    - {send: GET /, host: 'foo.com:8090', backend: infra-backend-v3, port: 8090}
    - {send: GET /, host: 'bar.com:8090', status: 404, port: 8090}

HTTPRouteMatchingAcrossRoutes:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-matching-across-routes.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [matching-part1, matching-part2], resolved: true}
    - {send: GET /, host: example.com, backend: infra-backend-v1}
    - {send: GET /example, host: example.com, backend: infra-backend-v1}
    - {send: GET /example, host: example.net, backend: infra-backend-v1}
    - {send: GET /example, host: example.com, headers: {Version: one}, backend: infra-backend-v1}
    - {send: GET /v2, host: example.com, backend: infra-backend-v2}
    - {send: GET /v2, host: example.net, backend: infra-backend-v1}
    - {send: GET /v2/example, host: example.com, backend: infra-backend-v2}
    - {send: GET /, host: example.com, headers: {Version: two}, backend: infra-backend-v2}

HTTPRouteMatching:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [matching], resolved: true}
    - {send: GET /, backend: infra-backend-v1}
    - {send: GET /example, backend: infra-backend-v1}
    - {send: GET /, headers: {Version: one}, backend: infra-backend-v1}
    - {send: GET /v2, backend: infra-backend-v2}
    - {send: GET /v2/example, backend: infra-backend-v2}
    - {send: GET /, headers: {Version: two}, backend: infra-backend-v2}
    - {send: GET /v2/, backend: infra-backend-v2}
    - {send: GET /v2example, backend: infra-backend-v1}
    - {send: GET /foo/v2/example, backend: infra-backend-v1}

HTTPRouteMethodMatching:
  features: [Gateway, HTTPRoute, HTTPRouteMethodMatching]
  manifests: [httproute-method-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [method-matching], resolved: true}
    - {send: POST /, backend: infra-backend-v1}
    - {send: GET /, backend: infra-backend-v2}
    - {send: HEAD /, status: 404}
    - {send: GET /path1, backend: infra-backend-v1}
    - {send: PUT /, headers: {version: one}, backend: infra-backend-v2}
    - {send: POST /path2, headers: {version: two}, backend: infra-backend-v3}
    - {send: PATCH /path3, backend: infra-backend-v1}
    - {send: DELETE /path4, headers: {version: three}, backend: infra-backend-v1}
    - {send: PUT /, status: 404}
    - {send: DELETE /path4, status: 404}
    - {send: PATCH /path5, backend: infra-backend-v1}
    - {send: PATCH /, headers: {version: four}, backend: infra-backend-v2}

HTTPRouteMultipleGateways:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-multiple-gateways.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [multiple-gateways-shared-route, same-namespace-dedicated-route]}
    - {send: GET /shared, backend: infra-backend-v1}
    - {send: GET /, backend: infra-backend-v2}
    - {gateway: all-namespaces}
    - {accepted: [multiple-gateways-shared-route, all-namespaces-dedicated-route]}
    - {send: GET /shared, backend: infra-backend-v1}
    - {send: GET /, backend: infra-backend-v3}

HTTPRouteNamedRule:
  features: [Gateway, HTTPRoute, HTTPRouteNamedRouteRule]
  manifests: [httproute-named-rule.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [http-named-rules], resolved: true}
    - {send: GET /named}
    - {send: GET /unnamed}

HTTPRoutePathMatchOrder:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-path-match-order.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [path-matching-order], resolved: true}
    - {send: GET /match/exact/one, backend: infra-backend-v3}
    - {send: GET /match/exact, backend: infra-backend-v2}
    - {send: GET /match, backend: infra-backend-v1}
    - {send: GET /match/prefix/one/any, backend: infra-backend-v2}
    - {send: GET /match/prefix/any, backend: infra-backend-v1}
    - {send: GET /match/any, backend: infra-backend-v3}

HTTPRouteQueryParamMatching:
  features: [Gateway, HTTPRoute, HTTPRouteQueryParamMatching]
  manifests: [httproute-query-param-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [query-param-matching], resolved: true}
    - {send: 'GET /?animal=whale', backend: infra-backend-v1}
    - {send: 'GET /?animal=dolphin', backend: infra-backend-v2}
    - {send: 'GET /?animal=dolphin&color=blue', backend: infra-backend-v3}
    - {send: 'GET /?ANIMAL=Whale', backend: infra-backend-v3}
    - {send: 'GET /?animal=whale&otherparam=irrelevant', backend: infra-backend-v1}
    - {send: 'GET /?animal=dolphin&color=yellow', backend: infra-backend-v2}
    - {send: 'GET /?color=blue', status: 404}
    - {send: 'GET /?animal=dog', status: 404}
    - {send: 'GET /?animal=whaledolphin', status: 404}
    - {send: GET /, status: 404}
    - {send: 'GET /path1?animal=whale', backend: infra-backend-v1}
    - {send: 'GET /?animal=whale', headers: {version: one}, backend: infra-backend-v2}
    - {send: 'GET /path2?animal=whale', headers: {version: two}, backend: infra-backend-v3}
    - {send: 'GET /path3?animal=shark', backend: infra-backend-v1}
    - {send: 'GET /path4?animal=kraken', headers: {version: three}, backend: infra-backend-v1}
    - {send: 'GET /?animal=shark', status: 404}
    - {send: 'GET /path4?animal=kraken', status: 404}
    - {send: 'GET /path5?animal=hydra', backend: infra-backend-v1}
    - {send: 'GET /?animal=hydra', headers: {version: four}, backend: infra-backend-v3}
