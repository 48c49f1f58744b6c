ListenerSetAllowedNamespaceNone:
  features: [Gateway, ListenerSet]
  manifests: [listenerset-allowed-namespace-none.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-does-not-allow-listenerset, conditions: [Accepted True], listener_sets: 0}
    - {object: ListenerSet listenerset-not-allowed, conditions: [Accepted False NotAllowed, Programmed False NotAllowed]}

ListenerSetAllowedNamespaceSame:
  features: [Gateway, ListenerSet]
  manifests: [listenerset-allowed-namespace-same.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-allows-listenerset-in-same-namespace, conditions: [Accepted True], listener_sets: 1}
    - object: ListenerSet listenerset-in-same-namespace
      conditions: [Accepted True Accepted, Programmed True Programmed]
      listeners: {listenerset-in-same-namespace-listener: [Accepted True, ResolvedRefs True, Programmed True]}
    - object: ListenerSet gateway-api-listenerset-not-allowed-ns/listenerset-in-different-namespace
      conditions: [Accepted False NotAllowed, Programmed False NotAllowed]

ListenerSetAllowedNamespaceSelector:
  features: [Gateway, ListenerSet]
  manifests: [listenerset-allowed-namespace-selector.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-allows-listenerset-in-selected-namespace, conditions: [Accepted True], listener_sets: 1}
    - object: ListenerSet gateway-api-listenerset-selector-allowed-ns/listenerset-in-selected-namespace
      conditions: [Accepted True Accepted, Programmed True Programmed]
      listeners: {listenerset-in-selected-namespace-listener: [Accepted True, ResolvedRefs True, Programmed True]}
    - object: ListenerSet gateway-api-listenerset-selector-not-allowed-ns/listenerset-not-in-selected-namespace
      conditions: [Accepted False NotAllowed, Programmed False NotAllowed]

ListenerSetAllowedRoutesNamespaces:
  features: [Gateway, ListenerSet, HTTPRoute, ReferenceGrant]
  manifests: [listenerset-allowed-routes-namespaces.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: gateway-with-listener-sets-test-allowed-routes}
    - {object: Gateway gateway-with-listener-sets-test-allowed-routes, conditions: [Accepted True], listener_sets: 2}
    - accepted:
        - route-in-same-namespace
        - gateway-api-routes-allowed-ns/route-in-selected-namespace
        - gateway-api-routes-not-allowed-ns/route-not-in-selected-namespace
      parent: ListenerSet listenerset-test-allowed-routes-namespaces
    - object: ListenerSet listenerset-test-allowed-routes-namespaces
      all_listeners:
        listener-set-listener-allowed-routes-all:
          routes: 3
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
        listener-set-listener-allowed-routes-same:
          routes: 1
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
        listener-set-listener-allowed-routes-selector:
          routes: 1
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
    - {send: GET /route-in-same-namespace, host: listener-set-listener-allowed-routes-all.com, backend: infra-backend-v1}
    - {send: GET /route-in-selected-namespace, host: listener-set-listener-allowed-routes-all.com, backend: infra-backend-v2}
    - {send: GET /route-not-in-selected-namespace, host: listener-set-listener-allowed-routes-all.com, backend: infra-backend-v3}
    - {send: GET /route-in-same-namespace, host: listener-set-listener-allowed-routes-same.com, backend: infra-backend-v1}
    - {send: GET /route-in-selected-namespace, host: listener-set-listener-allowed-routes-same.com, status: 404}
    - {send: GET /route-not-in-selected-namespace, host: listener-set-listener-allowed-routes-same.com, status: 404}
    - {send: GET /route-in-same-namespace, host: listener-set-listener-allowed-routes-selector.com, status: 404}
    - {send: GET /route-in-selected-namespace, host: listener-set-listener-allowed-routes-selector.com, backend: infra-backend-v2}
    - {send: GET /route-not-in-selected-namespace, host: listener-set-listener-allowed-routes-selector.com, status: 404}
    - accepted: [gateway-api-ls-cross-ns/route-in-listenerset-namespace]
      parent: ListenerSet gateway-api-ls-cross-ns/listenerset-test-allowed-routes-cross-ns
    - object: HTTPRoute route-in-gateway-namespace
      parent: ListenerSet gateway-api-ls-cross-ns/listenerset-test-allowed-routes-cross-ns
      conditions: [Accepted False NotAllowedByListeners]
    - object: ListenerSet gateway-api-ls-cross-ns/listenerset-test-allowed-routes-cross-ns
      all_listeners:
        listener-set-listener-allowed-routes-cross-ns-same:
          routes: 1
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
    - {send: GET /route-in-listenerset-namespace, host: listener-set-listener-allowed-routes-cross-ns-same.com, backend: infra-backend-v1}
    - {send: GET /route-in-gateway-namespace, host: listener-set-listener-allowed-routes-cross-ns-same.com, status: 404}

ListenerSetDefaultNotAllowed:
  features: [Gateway, ListenerSet]
  manifests: [listenerset-default-not-allowed.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-default-does-not-allow-listenerset, conditions: [Accepted True], listener_sets: 0}
    - {object: ListenerSet listenerset-default-not-allowed, conditions: [Accepted False NotAllowed, Programmed False NotAllowed]}

ListenerSetDualParentRefIndependence:
  features: [Gateway, ListenerSet, HTTPRoute]
  manifests: [listenerset-dual-parentref-independence.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: gateway-dual-parentref}
    - {object: Gateway gateway-dual-parentref, conditions: [Accepted True], listener_sets: 1}
    - object: ListenerSet ls-dual-parentref
      all_listeners:
        ls-dual-parentref-listener: {routes: 2, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True, Programmed True]}
    - {object: HTTPRoute route-dual-parentref-both, parent: Gateway gateway-dual-parentref, conditions: [Accepted True]}
    - {object: HTTPRoute route-dual-parentref-both, parent: ListenerSet ls-dual-parentref, conditions: [Accepted True]}
    - {send: GET /dualboth, host: gw-dual.com, backend: infra-backend-v1}
    - {send: GET /dualboth, host: ls-dual.com, backend: infra-backend-v1}
    - {object: HTTPRoute route-dual-parentref-one, parent: Gateway gateway-dual-parentref, conditions: [Accepted False NoMatchingParent]}
    - {accepted: [route-dual-parentref-one], parent: ListenerSet ls-dual-parentref}
    - {send: GET /dualone, host: ls-dual.com, backend: infra-backend-v2}
    - {send: GET /dualone, host: gw-dual.com, status: 404}

ListenerSetGatewayParentSectionNameNotFound:
  features: [Gateway, ListenerSet, HTTPRoute]
  manifests: [listenerset-gateway-parent-section-name-not-found.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: gateway-section-name}
    - {object: Gateway gateway-section-name, conditions: [Accepted True], listener_sets: 1}
    - {accepted: [route-via-listenerset], parent: ListenerSet listenerset-section-name}
    - {object: HTTPRoute route-via-gateway, parent: Gateway gateway-section-name, conditions: [Accepted False NoMatchingParent]}
    - {send: GET /goodsection, host: ls-section-name.com, backend: infra-backend-v1}
    - {send: GET /badsection, host: gw-section.com, status: 404}

ListenerSetHostnameConflict:
  features: [Gateway, ListenerSet]
  manifests: [listenerset-hostname-conflict.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - object: Gateway gateway-with-listenerset-hostname-conflict
      conditions: [Accepted True]
      listener_sets: 2
      listeners:
        gateway-listener: [Accepted True, ResolvedRefs True, Programmed True]
        hostname-conflict-with-gateway-listener: [Accepted True, ResolvedRefs True, Programmed True]
    - object: ListenerSet listenerset-with-hostname-conflict-with-gateway-1
      conditions: [Accepted True, Programmed True Programmed]
      listeners:
        listener-set-1-listener: [Accepted True, ResolvedRefs True, Programmed True]
        hostname-conflict-with-gateway-listener:
          - Accepted False HostnameConflict
          - Programmed False HostnameConflict
          - Conflicted True HostnameConflict
        hostname-conflict-with-listener-set-listener: [Accepted True, ResolvedRefs True, Programmed True]
    - object: ListenerSet listenerset-with-hostname-conflict-with-gateway-2
      conditions: [Accepted False ListenersNotValid, Programmed False ListenersNotValid]
      listeners:
        hostname-conflict-with-gateway-listener:
          - Accepted False HostnameConflict
          - Programmed False HostnameConflict
          - Conflicted True HostnameConflict
    - object: ListenerSet listenerset-with-hostname-conflict-with-listener-set-1
      conditions: [Accepted True, Programmed True Programmed]
      listeners:
        listener-set-2-listener: [Accepted True, ResolvedRefs True, Programmed True]
        hostname-conflict-with-listener-set-listener:
          - Accepted False HostnameConflict
          - Programmed False HostnameConflict
          - Conflicted True HostnameConflict
    - object: ListenerSet listenerset-with-hostname-conflict-with-listener-set-2
      conditions: [Accepted False ListenersNotValid, Programmed False ListenersNotValid]
      listeners:
        hostname-conflict-with-listener-set-listener:
          - Accepted False HostnameConflict
          - Programmed False HostnameConflict
          - Conflicted True HostnameConflict

ListenerSetHTTPRouting:
  features: [Gateway, ListenerSet, HTTPRoute]
  manifests: [listenerset-http-routing.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: gateway-with-listener-sets-http-routing}
    - {accepted: [attaches-to-all-listeners, gateway-route, gateway-section-route]}
    - {object: Gateway gateway-with-listener-sets-http-routing, listener_sets: 2}
    - accepted: [attaches-to-all-listeners, listener-set-http-routing-1-route, listener-set-http-routing-1-section-route]
      parent: ListenerSet listener-set-http-routing-1
    - object: ListenerSet listener-set-http-routing-1
      all_listeners:
        listener-set-http-routing-1-listener-1:
          routes: 3
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
        listener-set-http-routing-1-listener-2:
          routes: 2
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
    - {accepted: [attaches-to-all-listeners, listener-set-http-routing-2-route], parent: ListenerSet listener-set-http-routing-2}
    - object: ListenerSet listener-set-http-routing-2
      all_listeners:
        listener-set-http-routing-2-listener-1:
          routes: 2
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
        listener-set-http-routing-2-listener-2:
          routes: 2
          kinds: [HTTPRoute]
          conditions: [Accepted True, ResolvedRefs True, Programmed True]
    - {send: GET /route, host: gateway-listener-1.com, backend: infra-backend-v1}
    - {send: GET /route, host: gateway-listener-2.com, backend: infra-backend-v1}
    - {send: GET /route, host: listener-set-http-routing-1-listener-1.com, backend: infra-backend-v1}
    - {send: GET /route, host: listener-set-http-routing-1-listener-2.com, backend: infra-backend-v1}
    - {send: GET /route, host: listener-set-http-routing-2-listener-1.com, backend: infra-backend-v1}
    - {send: GET /route, host: listener-set-http-routing-2-listener-2.com, backend: infra-backend-v1}
    - {send: GET /gateway-route, host: gateway-listener-1.com, backend: infra-backend-v2}
    - {send: GET /gateway-route, host: gateway-listener-2.com, backend: infra-backend-v2}
    - {send: GET /gateway-route, host: listener-set-http-routing-1-listener-1.com, status: 404}
    - {send: GET /gateway-route, host: listener-set-http-routing-1-listener-2.com, status: 404}
    - {send: GET /gateway-route, host: listener-set-http-routing-2-listener-1.com, status: 404}
    - {send: GET /gateway-route, host: listener-set-http-routing-2-listener-2.com, status: 404}
    - {send: GET /gateway-section-route, host: gateway-listener-1.com, backend: infra-backend-v3}
    - {send: GET /gateway-section-route, host: gateway-listener-2.com, status: 404}
    - {send: GET /gateway-section-route, host: listener-set-http-routing-1-listener-1.com, status: 404}
    - {send: GET /gateway-section-route, host: listener-set-http-routing-1-listener-2.com, status: 404}
    - {send: GET /gateway-section-route, host: listener-set-http-routing-2-listener-1.com, status: 404}
    - {send: GET /gateway-section-route, host: listener-set-http-routing-2-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-1-route, host: gateway-listener-1.com, status: 404}
    - {send: GET /listener-set-http-routing-1-route, host: gateway-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-1-route, host: listener-set-http-routing-1-listener-1.com, backend: infra-backend-v2}
    - {send: GET /listener-set-http-routing-1-route, host: listener-set-http-routing-1-listener-2.com, backend: infra-backend-v2}
    - {send: GET /listener-set-http-routing-1-route, host: listener-set-http-routing-2-listener-1.com, status: 404}
    - {send: GET /listener-set-http-routing-1-route, host: listener-set-http-routing-2-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-1-section-route, host: gateway-listener-1.com, status: 404}
    - {send: GET /listener-set-http-routing-1-section-route, host: gateway-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-1-section-route, host: listener-set-http-routing-1-listener-1.com, backend: infra-backend-v3}
    - {send: GET /listener-set-http-routing-1-section-route, host: listener-set-http-routing-1-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-1-section-route, host: listener-set-http-routing-2-listener-1.com, status: 404}
    - {send: GET /listener-set-http-routing-1-section-route, host: listener-set-http-routing-2-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-2-route, host: gateway-listener-1.com, status: 404}
    - {send: GET /listener-set-http-routing-2-route, host: gateway-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-2-route, host: listener-set-http-routing-1-listener-1.com, status: 404}
    - {send: GET /listener-set-http-routing-2-route, host: listener-set-http-routing-1-listener-2.com, status: 404}
    - {send: GET /listener-set-http-routing-2-route, host: listener-set-http-routing-2-listener-1.com, backend: infra-backend-v2}
    - {send: GET /listener-set-http-routing-2-route, host: listener-set-http-routing-2-listener-2.com, backend: infra-backend-v2}

ListenerSetProtocolConflict:
  features: [Gateway, ListenerSet]
  manifests: [listenerset-protocol-conflict.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - object: Gateway gateway-with-listenerset-protocol-conflict
      conditions: [Accepted True]
      listener_sets: 2
      listeners:
        gateway-listener: [Accepted True, ResolvedRefs True, Programmed True]
        protocol-conflict-with-gateway-listener: [Accepted True, ResolvedRefs True, Programmed True]
    - object: ListenerSet listenerset-with-protocol-conflict-with-gateway-1
      conditions: [Accepted True, Programmed True Programmed]
      listeners:
        listener-set-1-listener: [Accepted True, ResolvedRefs True, Programmed True]
        protocol-conflict-with-gateway-listener:
          - Accepted False ProtocolConflict
          - Programmed False ProtocolConflict
          - Conflicted True ProtocolConflict
        protocol-conflict-with-listener-set-listener: [Accepted True, ResolvedRefs True, Programmed True]
    - object: ListenerSet listenerset-with-protocol-conflict-with-gateway-2
      conditions: [Accepted False ListenersNotValid, Programmed False ListenersNotValid]
      listeners:
        protocol-conflict-with-gateway-listener:
          - Accepted False ProtocolConflict
          - Programmed False ProtocolConflict
          - Conflicted True ProtocolConflict
    - object: ListenerSet listenerset-with-protocol-conflict-with-listener-set-1
      conditions: [Accepted True, Programmed True Programmed]
      listeners:
        listener-set-2-listener: [Accepted True, ResolvedRefs True, Programmed True]
        protocol-conflict-with-listener-set-listener:
          - Accepted False ProtocolConflict
          - Programmed False ProtocolConflict
          - Conflicted True ProtocolConflict
    - object: ListenerSet listenerset-with-protocol-conflict-with-listener-set-2
      conditions: [Accepted False ListenersNotValid, Programmed False ListenersNotValid]
      listeners:
        protocol-conflict-with-listener-set-listener:
          - Accepted False ProtocolConflict
          - Programmed False ProtocolConflict
          - Conflicted True ProtocolConflict

ListenerSetReferenceGrant:
  features: [Gateway, ListenerSet, ReferenceGrant]
  manifests: [listenerset-reference-grant.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-with-listener-sets-test-reference-grant, conditions: [Accepted True]}
    - object: ListenerSet listenerset-with-reference-grant
      conditions: [Accepted True, Programmed True]
      listeners: {listenerset-with-reference-grant-listener: [ResolvedRefs True]}
    - object: ListenerSet gateway-api-listener-sets-test-reference-grant-ns/listenerset-without-reference-grant
      conditions: [Accepted False ListenersNotValid, Programmed False ListenersNotValid]
      listeners: {listenerset-without-reference-grant-listener: [ResolvedRefs False RefNotPermitted]}

ListenerSetRouteStatusScopedToParentRef:
  features: [Gateway, ListenerSet, HTTPRoute]
  manifests: [listenerset-route-status-scoped-to-parentref.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-parentref, conditions: [Accepted True], listener_sets: 1}
    - object: ListenerSet listenerset-parentref
      all_listeners:
        listenerset-parentref-listener: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True, Programmed True]}
    - object: HTTPRoute route-parentref-gwonly
      parent: Gateway gateway-parentref
      conditions: [Accepted True]
      qualified: true
      parents: 1
    - {accepted: [route-parentref-lsonly], parent: ListenerSet listenerset-parentref}
    - object: HTTPRoute route-parentref-lsonly
      parent: ListenerSet listenerset-parentref
      conditions: [Accepted True]
      qualified: true
      parents: 1
