HTTPRouteRequestHeaderModifierBackendWeights:
  features: [Gateway, HTTPRouteBackendRequestHeaderModification, HTTPRoute]
  manifests: [httproute-request-header-modifier-backend-weights.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-header-modifier-backend-weights], resolved: true}
    - {send: GET /, backend_header: backend}

HTTPRouteBackendRequestHeaderModifier:
  features: [Gateway, HTTPRoute, HTTPRouteBackendRequestHeaderModification]
  manifests: [httproute-request-header-modifier-backend.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-header-modifier], resolved: true}
    - send: GET /set
      headers: {Some-Other-Header: val}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Set: set-overwrites-values}}
    - send: GET /set
      headers: {Some-Other-Header: val, X-Header-Set: some-other-value}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Set: set-overwrites-values}}
    - send: GET /add
      headers: {Some-Other-Header: val}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Add: add-appends-values}}
    - send: GET /add
      headers: {Some-Other-Header: val, X-Header-Add: some-other-value}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Add: 'some-other-value,add-appends-values'}}
    - {send: GET /remove, headers: {X-Header-Remove: val}, backend: infra-backend-v1, received: {headers: {X-Header-Remove: null}}}
    - send: GET /multiple
      headers: {X-Header-Set-2: set-val-2, X-Header-Add-2: add-val-2, X-Header-Remove-2: remove-val-2, Another-Header: another-header-val}
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Set-1: header-set-1
          X-Header-Set-2: header-set-2
          X-Header-Add-1: header-add-1
          X-Header-Add-2: 'add-val-2,header-add-2'
          X-Header-Add-3: header-add-3
          Another-Header: another-header-val
          X-Header-Remove-1: null
          X-Header-Remove-2: null
    - send: GET /case-insensitivity
      headers:
        x-header-set: original-val-set
        x-header-add: original-val-add
        x-header-remove: original-val-remove
        Another-Header: another-header-val
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Set: header-set
          X-Header-Add: 'original-val-add,header-add'
          Another-Header: another-header-val
          X-Header-Remove: null

HTTPRouteRequestHeaderModifier:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-request-header-modifier.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-header-modifier], resolved: true}
    - send: GET /set
      headers: {Some-Other-Header: val}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Set: set-overwrites-values}}
    - send: GET /set
      headers: {Some-Other-Header: val, X-Header-Set: some-other-value}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Set: set-overwrites-values}}
    - send: GET /add
      headers: {Some-Other-Header: val}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Add: add-appends-values}}
    - send: GET /add
      headers: {Some-Other-Header: val, X-Header-Add: some-other-value}
      backend: infra-backend-v1
      received: {headers: {Some-Other-Header: val, X-Header-Add: 'some-other-value,add-appends-values'}}
    - {send: GET /remove, headers: {X-Header-Remove: val}, backend: infra-backend-v1, received: {headers: {X-Header-Remove: null}}}
    - send: GET /multiple
      headers: {X-Header-Set-2: set-val-2, X-Header-Add-2: add-val-2, X-Header-Remove-2: remove-val-2, Another-Header: another-header-val}
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Set-1: header-set-1
          X-Header-Set-2: header-set-2
          X-Header-Add-1: header-add-1
          X-Header-Add-2: 'add-val-2,header-add-2'
          X-Header-Add-3: header-add-3
          Another-Header: another-header-val
          X-Header-Remove-1: null
          X-Header-Remove-2: null
    - send: GET /case-insensitivity
      headers:
        x-header-set: original-val-set
        x-header-add: original-val-add
        x-header-remove: original-val-remove
        Another-Header: another-header-val
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Set: header-set
          X-Header-Add: 'original-val-add,header-add'
          Another-Header: another-header-val
          X-Header-Remove: null

HTTPRouteRequestMirror:
  features: [Gateway, HTTPRoute, HTTPRouteRequestMirror]
  manifests: [httproute-request-mirror.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-mirror]}
    - {send: GET /mirror, backend: infra-backend-v1, mirrors: {infra-backend-v2: 100}}
    - send: GET /mirror-and-modify-headers
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1}
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Add: header-val-1
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Set: set-overwrites-values
          X-Header-Remove: null
      mirrors: {infra-backend-v2: 100}

HTTPRouteRequestMultipleMirrors:
  features: [Gateway, HTTPRoute, HTTPRouteRequestMirror, HTTPRouteRequestMultipleMirrors]
  manifests: [httproute-request-multiple-mirrors.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-multiple-mirrors]}
    - {send: GET /multi-mirror, backend: infra-backend-v1, mirrors: {infra-backend-v2: 100, infra-backend-v3: 100}}
    - send: GET /multi-mirror-and-modify-request-headers
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1}
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Add: header-val-1
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Set: set-overwrites-values
          X-Header-Remove: null
      mirrors: {infra-backend-v2: 100, infra-backend-v3: 100}

HTTPRouteRequestPercentageMirror:
  features: [Gateway, HTTPRoute, HTTPRouteRequestPercentageMirror]
  manifests: [httproute-request-percentage-mirror.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-percentage-mirror], resolved: true}
    - {send: GET /percent-mirror, backend: infra-backend-v1, mirrors: {infra-backend-v2: 20}}
    - {send: GET /percent-mirror-fraction, backend: infra-backend-v1, mirrors: {infra-backend-v2: 50}}
    - send: GET /percent-mirror-and-modify-headers
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1}
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Add: header-val-1
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Set: set-overwrites-values
          X-Header-Remove: null
      mirrors: {infra-backend-v2: 35}

HTTPRouteResponseHeaderModifier:
  features: [Gateway, HTTPRoute, HTTPRouteResponseHeaderModification]
  manifests: [httproute-response-header-modifier.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [response-header-modifier], resolved: true}
    - send: GET /set
      backend_sets: {Some-Other-Header: val}
      backend: infra-backend-v1
      response: {Some-Other-Header: val, X-Header-Set: set-overwrites-values}
    - send: GET /set
      backend_sets: {Some-Other-Header: val, X-Header-Set: some-other-value}
      backend: infra-backend-v1
      response: {Some-Other-Header: val, X-Header-Set: set-overwrites-values}
    - send: GET /add
      backend_sets: {Some-Other-Header: val}
      backend: infra-backend-v1
      response: {Some-Other-Header: val, X-Header-Add: add-appends-values}
    - send: GET /add
      backend_sets: {Some-Other-Header: val, X-Header-Add: some-other-value}
      backend: infra-backend-v1
      response: {Some-Other-Header: val, X-Header-Add: 'some-other-value,add-appends-values'}
    - {send: GET /remove, backend_sets: {X-Header-Remove: val}, backend: infra-backend-v1, response: {x-header-remove: null}}
    - send: GET /multiple
      backend_sets:
        X-Header-Set-2: set-val-2
        X-Header-Add-2: add-val-2
        X-Header-Remove-2: remove-val-2
        Another-Header: another-header-val
        X-Header-Remove-1: val
      backend: infra-backend-v1
      response:
        X-Header-Set-1: header-set-1
        X-Header-Set-2: header-set-2
        X-Header-Add-1: header-add-1
        X-Header-Add-2: 'add-val-2,header-add-2'
        X-Header-Add-3: header-add-3
        Another-Header: another-header-val
        x-header-remove-1: null
        x-header-remove-2: null
    - send: GET /case-insensitivity
      backend_sets:
        x-header-set: original-val-set
        x-header-add: original-val-add
        x-header-remove: original-val-remove
        Another-Header: another-header-val
      backend: infra-backend-v1
      response:
        X-Header-Set: header-set
        X-Header-Add: 'original-val-add,header-add'
        X-Lowercase-Add: lowercase-add
        X-Mixedcase-Add-1: mixedcase-add-1
        X-Mixedcase-Add-2: mixedcase-add-2
        X-Uppercase-Add: uppercase-add
        Another-Header: another-header-val
        x-header-remove: null
    - send: GET /response-and-request-header-modifiers
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1, X-Header-Echo: echo}
      backend_sets:
        X-Header-Set-2: set-val-2
        X-Header-Add-2: add-val-2
        X-Header-Remove-2: remove-val-2
        Another-Header: another-header-val
        X-Header-Remove-1: remove-val-1
        X-Header-Echo: echo
      backend: infra-backend-v1
      received:
        headers:
          X-Header-Add: header-val-1
          X-Header-Set: set-overwrites-values
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Echo: echo
          X-Header-Remove: null
      response:
        X-Header-Set-1: header-set-1
        X-Header-Set-2: header-set-2
        X-Header-Add-1: header-add-1
        X-Header-Add-2: 'add-val-2,header-add-2'
        Another-Header: another-header-val
        X-Header-Echo: echo
        x-header-remove-1: null
        x-header-remove-2: null
