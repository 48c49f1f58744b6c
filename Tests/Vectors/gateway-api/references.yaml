HTTPRouteCrossNamespace:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-cross-namespace.yaml]
  steps:
    - {gateway: backend-namespaces}
    - {accepted: [gateway-conformance-web-backend/cross-namespace], resolved: true}
    - {send: GET /, backend: web-backend, namespace: gateway-conformance-web-backend}

HTTPRouteInvalidBackendRefUnknownKind:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-invalid-backendref-unknown-kind.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [invalid-backend-ref-unknown-kind]}
    - {object: HTTPRoute invalid-backend-ref-unknown-kind, parent: Gateway same-namespace, conditions: [ResolvedRefs False InvalidKind]}
    - {send: GET /v2, status: 500}

HTTPRouteInvalidCrossNamespaceBackendRef:
  features: [Gateway, HTTPRoute, ReferenceGrant]
  manifests: [httproute-invalid-cross-namespace-backend-ref.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [invalid-cross-namespace-backend-ref]}
    - object: HTTPRoute invalid-cross-namespace-backend-ref
      parent: Gateway same-namespace
      conditions: [ResolvedRefs False RefNotPermitted]
    - {send: GET /, status: 500}

HTTPRouteInvalidCrossNamespaceParentRef:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-invalid-cross-namespace-parent-ref.yaml]
  steps:
    - object: HTTPRoute gateway-conformance-web-backend/invalid-cross-namespace-parent-ref
      parent: Gateway same-namespace
      conditions: [Accepted False NotAllowedByListeners, ResolvedRefs True ResolvedRefs]
      parents: 1
    - {object: Gateway same-namespace, routes: 0}

HTTPRouteInvalidNonExistentBackendRef:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-invalid-nonexistent-backendref.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [invalid-nonexistent-backend-ref]}
    - {object: HTTPRoute invalid-nonexistent-backend-ref, parent: Gateway same-namespace, conditions: [ResolvedRefs False BackendNotFound]}
    - {send: GET /, status: 500}

HTTPRouteInvalidParentRefNotMatchingListenerPort:
  features: [Gateway, HTTPRoute, HTTPRouteDestinationPortMatching]
  manifests: [httproute-invalid-parentref-not-matching-listener-port.yaml]
  steps:
    - object: HTTPRoute httproute-listener-not-matching-route-port
      parent: Gateway same-namespace
      conditions: [Accepted False NoMatchingParent, ResolvedRefs True ResolvedRefs]
      parents: 1
    - {object: Gateway same-namespace, routes: 0}

HTTPRouteInvalidParentRefNotMatchingSectionName:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-invalid-parentref-not-matching-section-name.yaml]
  steps:
    - object: HTTPRoute httproute-listener-not-matching-section-name
      parent: Gateway same-namespace
      conditions: [Accepted False NoMatchingParent]
      parents: 1
    - {object: Gateway same-namespace, routes: 0}

HTTPRouteInvalidParentRefSectionNameNotMatchingPort:
  features: [Gateway, HTTPRoute, HTTPRouteParentRefPort]
  manifests: [httproute-invalid-parentref-section-name-not-matching-port.yaml]
  steps:
    - object: HTTPRoute httproute-listener-section-name-not-matching-port
      parent: Gateway gateway-with-one-not-matching-port-and-section-name-route
      conditions: [Accepted False NoMatchingParent]
      parents: 1
    - {object: Gateway gateway-with-one-not-matching-port-and-section-name-route, routes: 0}

HTTPRouteInvalidReferenceGrant:
  features: [Gateway, HTTPRoute, ReferenceGrant]
  manifests: [httproute-invalid-reference-grant.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [reference-grant]}
    - {object: HTTPRoute reference-grant, parent: Gateway same-namespace, conditions: [ResolvedRefs False RefNotPermitted]}
    - {send: GET /, status: 500}

HTTPRouteObservedGenerationBump:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-observed-generation-bump.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: HTTPRoute observed-generation-bump, parent: Gateway same-namespace}
    - {patch: HTTPRoute observed-generation-bump, change: [{op: replace, path: /spec/rules/0/backendRefs/0/name, value: infra-backend-v2}]}
    - object: HTTPRoute observed-generation-bump
      parent: Gateway same-namespace
      conditions: [Accepted True, ResolvedRefs True ResolvedRefs]

HTTPRoutePartiallyInvalidViaInvalidReferenceGrant:
  features: [Gateway, HTTPRoute, ReferenceGrant]
  manifests: [httproute-partially-invalid-via-invalid-reference-grant.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [invalid-reference-grant]}
    - {object: HTTPRoute invalid-reference-grant, parent: Gateway same-namespace, conditions: [ResolvedRefs False RefNotPermitted]}
    - {send: GET /v2, status: 500}
    - {send: GET /, backend: app-backend-v1, namespace: gateway-conformance-app-backend}

HTTPRouteReferenceGrant:
  features: [Gateway, HTTPRoute, ReferenceGrant]
  manifests: [httproute-reference-grant.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [reference-grant], resolved: true}
    - {send: GET /, backend: web-backend, namespace: gateway-conformance-web-backend}
    - {delete: ReferenceGrant gateway-conformance-web-backend/reference-grant}
    - {send: GET /, status: 500}

HTTPRouteSimpleSameNamespace:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-simple-same-namespace.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [gateway-conformance-infra-test], resolved: true}
    - {send: GET /, backend: infra-backend-v1}
