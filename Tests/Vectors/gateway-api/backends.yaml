HTTPRouteBackendProtocolH2C:
  features: [Gateway, HTTPRoute, HTTPRouteBackendProtocolH2C]
  manifests: [httproute-backend-protocol-h2c.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [backend-protocol-h2c]}
    - {send: GET /, http2: true, backend: infra-backend-v1}

HTTPRouteBackendProtocolWebSocket:
  features: [Gateway, HTTPRoute, HTTPRouteBackendProtocolWebSocket]
  manifests: [httproute-backend-protocol-websocket.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [backend-protocol-ws]}
    - {websocket: /ws}

HTTPRouteNoBackendRefs:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-omitted-backendrefs.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [omitted-backendrefs], resolved: true}
    - {send: GET /forward, backend: infra-backend-v1}
    - {send: GET /omitted-no-forward, status: 500}
    - {send: GET /empty-no-forward, status: 500}

HTTPRouteRetry:
  features: [Gateway, HTTPRoute, HTTPRouteRetry]
  manifests: [httproute-retry.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [retries], resolved: true}
    - {send: 'GET /retry/code-500-attempts-3?responseCode=500&succeedAfter=2&uuid=UNIQUE', backend: infra-backend-v3}
    - {send: 'GET /retry/code-500-attempts-3?responseCode=500&succeedAfter=4&uuid=UNIQUE', status: 500}
    - {send: 'GET /retry/code-500-attempts-3?responseCode=503&succeedAfter=2&uuid=UNIQUE', status: 503}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=500&succeedAfter=1&uuid=UNIQUE', backend: infra-backend-v3}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=500&succeedAfter=3&uuid=UNIQUE', status: 500}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=502&succeedAfter=1&uuid=UNIQUE', backend: infra-backend-v3}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=502&succeedAfter=3&uuid=UNIQUE', status: 502}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=503&succeedAfter=1&uuid=UNIQUE', backend: infra-backend-v3}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=503&succeedAfter=3&uuid=UNIQUE', status: 503}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=504&succeedAfter=1&uuid=UNIQUE', backend: infra-backend-v3}
    - {send: 'GET /retry/code-all-attempts-2?responseCode=504&succeedAfter=3&uuid=UNIQUE', status: 504}

HTTPRouteServiceTypes:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-service-types.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [service-types], resolved: true}
    - {endpoints: manual-endpointslices-ip4, app: infra-backend-v1}
    - {endpoints: headless-manual-endpointslices-ip4, app: infra-backend-v1}
    - {send: GET /manual-endpointslices, backend: infra-backend-v1}
    - {send: GET /headless-manual-endpointslices, backend: infra-backend-v1}
    - {send: GET /headless, backend: infra-backend-v1}

HTTPRouteTimeoutBackendRequest:
  features: [Gateway, HTTPRoute, HTTPRouteBackendTimeout]
  manifests: [httproute-timeout-backend-request.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [backend-request-timeout], resolved: true}
    - {send: GET /backend-timeout}
    - {send: 'GET /backend-timeout?delay=1s', status: 504}
    - {send: 'GET /disable-backend-timeout?delay=1s'}

HTTPRouteTimeoutRequest:
  features: [Gateway, HTTPRoute, HTTPRouteRequestTimeout]
  manifests: [httproute-timeout-request.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [request-timeout], resolved: true}
    - {send: GET /request-timeout}
    - {send: 'GET /request-timeout?delay=1s', status: 504}
    - {send: 'GET /disable-request-timeout?delay=1s'}

HTTPRouteWeight:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-weight.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [weighted-backends], resolved: true}
    - {send: GET /, weights: {infra-backend-v1: 0.7, infra-backend-v2: 0.3}}
