GRPCExactMethodMatching:
  features: [Gateway, GRPCRoute]
  manifests: [grpcroute-exact-method-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [exact-matching], kind: GRPCRoute}
    - {call: Echo, backend: grpc-infra-backend-v1}
    - {call: EchoTwo, backend: grpc-infra-backend-v2}
    - {call: EchoThree, code: 12}

GRPCRouteHeaderMatching:
  features: [Gateway, GRPCRoute]
  manifests: [grpcroute-header-matching.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [grpc-header-matching], kind: GRPCRoute}
    - {call: Echo, headers: {Version: one}, backend: grpc-infra-backend-v1}
    - {call: Echo, headers: {Version: two}, backend: grpc-infra-backend-v2}
    - {call: Echo, headers: {Version: two, Color: orange}, backend: grpc-infra-backend-v1}
    - {call: Echo, headers: {Version: two, Color: blue}, backend: grpc-infra-backend-v2}
    - {call: Echo, headers: {Color: orange}, code: 12}
    - {call: Echo, headers: {Some-Other-Header: one}, code: 12}
    - {call: Echo, headers: {Color: blue}, backend: grpc-infra-backend-v1}
    - {call: Echo, headers: {Color: green}, backend: grpc-infra-backend-v1}
    - {call: Echo, headers: {Color: red}, backend: grpc-infra-backend-v2}
    - {call: Echo, headers: {Color: yellow}, backend: grpc-infra-backend-v2}
    - {call: Echo, headers: {Color: purple}, code: 12}

GRPCRouteListenerHostnameMatching:
  features: [Gateway, GRPCRoute]
  manifests: [grpcroute-listener-hostname-matching.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: grpcroute-listener-hostname-matching}
    - {accepted: [backend-v1, backend-v2, backend-v3], kind: GRPCRoute}
    - {call: Echo, host: bar.com, backend: grpc-infra-backend-v1}
    - {call: Echo, host: foo.bar.com, backend: grpc-infra-backend-v2}
    - {call: Echo, host: baz.bar.com, backend: grpc-infra-backend-v3}
    - {call: Echo, host: boo.bar.com, backend: grpc-infra-backend-v3}
    - {call: Echo, host: multiple.prefixes.bar.com, backend: grpc-infra-backend-v3}
    - {call: Echo, host: multiple.prefixes.foo.com, backend: grpc-infra-backend-v3}
    - {call: Echo, host: foo.com, code: 12}
    - {call: Echo, host: no.matching.host, code: 12}

GRPCRouteNamedRule:
  features: [Gateway, GRPCRoute, GRPCRouteNamedRouteRule]
  manifests: [grpcroute-named-rule.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [grpc-named-rules], kind: GRPCRoute}
    - {call: Echo, backend: grpc-infra-backend-v1}
    - {call: EchoTwo, backend: grpc-infra-backend-v2}

GRPCRouteWeight:
  features: [Gateway, GRPCRoute]
  manifests: [grpcroute-weight.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [weighted-backends], kind: GRPCRoute}
    - {call: Echo, weights: {grpc-infra-backend-v1: 0.7, grpc-infra-backend-v2: 0.3}}
