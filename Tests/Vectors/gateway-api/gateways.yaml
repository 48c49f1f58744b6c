GatewayHTTPListenerIsolation:
  features: [Gateway, GatewayHTTPListenerIsolation, HTTPRoute]
  manifests: [gateway-http-listener-isolation.yaml, gateway-http-listener-isolation-with-hostname-intersection.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: http-listener-isolation}
    - accepted:
        - attaches-to-empty-hostname
        - attaches-to-wildcard-example-com
        - attaches-to-wildcard-foo-example-com
        - attaches-to-abc-foo-example-com
      resolved: true
    - {send: GET /empty-hostname, host: bar.com, backend: infra-backend-v1}
    - {send: GET /wildcard-example-com, host: bar.com, status: 404}
    - {send: GET /wildcard-foo-example-com, host: bar.com, status: 404}
    - {send: GET /abc-foo-example-com, host: bar.com, status: 404}
    - {send: GET /empty-hostname, host: bar.example.com, status: 404}
    - {send: GET /wildcard-example-com, host: bar.example.com, backend: infra-backend-v1}
    - {send: GET /wildcard-foo-example-com, host: bar.example.com, status: 404}
    - {send: GET /abc-foo-example-com, host: bar.example.com, status: 404}
    - {send: GET /empty-hostname, host: bar.foo.example.com, status: 404}
    - {send: GET /wildcard-example-com, host: bar.foo.example.com, status: 404}
    - {send: GET /wildcard-foo-example-com, host: bar.foo.example.com, backend: infra-backend-v1}
    - {send: GET /abc-foo-example-com, host: bar.foo.example.com, status: 404}
    - {send: GET /empty-hostname, host: abc.foo.example.com, status: 404}
    - {send: GET /wildcard-example-com, host: abc.foo.example.com, status: 404}
    - {send: GET /wildcard-foo-example-com, host: abc.foo.example.com, status: 404}
    - {send: GET /abc-foo-example-com, host: abc.foo.example.com, backend: infra-backend-v1}
    - {gateway: http-listener-isolation-with-hostname-intersection}
    - accepted:
        - attaches-to-empty-hostname-with-hostname-intersection
        - attaches-to-wildcard-example-com-with-hostname-intersection
        - attaches-to-wildcard-foo-example-com-with-hostname-intersection
        - attaches-to-abc-foo-example-com-with-hostname-intersection
      resolved: true
    - {send: GET /empty-hostname, host: bar.com, backend: infra-backend-v1}
    - {send: GET /wildcard-example-com, host: bar.com, status: 404}
    - {send: GET /wildcard-foo-example-com, host: bar.com, status: 404}
    - {send: GET /abc-foo-example-com, host: bar.com, status: 404}
    - {send: GET /empty-hostname, host: bar.example.com, status: 404}
    - {send: GET /wildcard-example-com, host: bar.example.com, backend: infra-backend-v1}
    - {send: GET /wildcard-foo-example-com, host: bar.example.com, status: 404}
    - {send: GET /abc-foo-example-com, host: bar.example.com, status: 404}
    - {send: GET /empty-hostname, host: bar.foo.example.com, status: 404}
    - {send: GET /wildcard-example-com, host: bar.foo.example.com, status: 404}
    - {send: GET /wildcard-foo-example-com, host: bar.foo.example.com, backend: infra-backend-v1}
    - {send: GET /abc-foo-example-com, host: bar.foo.example.com, status: 404}
    - {send: GET /empty-hostname, host: abc.foo.example.com, status: 404}
    - {send: GET /wildcard-example-com, host: abc.foo.example.com, status: 404}
    - {send: GET /wildcard-foo-example-com, host: abc.foo.example.com, status: 404}
    - {send: GET /abc-foo-example-com, host: abc.foo.example.com, backend: infra-backend-v1}

GatewayInfrastructure:
  features: [Gateway, GatewayInfrastructurePropagation]
  manifests: [gateway-infrastructure.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-with-infrastructure-metadata, conditions: [Accepted True]}
    - {infrastructure: gateway-with-infrastructure-metadata}

GatewayFrontendInvalidDefaultClientCertificateValidation:
  features: [Gateway, HTTPRoute, GatewayFrontendClientCertificateValidation]
  manifests: [gateway-invalid-default-frontend-client-certificate-validation.yaml]
  steps:
    - {gateway: invalid-default-client-validation-config}
    - object: Gateway invalid-default-client-validation-config
      listeners:
        http: [Accepted True, ResolvedRefs True, Programmed True]
        https: [ResolvedRefs False InvalidCACertificateRef, Accepted False NoValidCACertificate, Programmed False]
    - {send: GET /, host: example.org, backend: infra-backend-v1, port: 80}
    - {send: GET /, host: example.org, port: 443, sni: example.org, fails: connection}

GatewayListenerUnsupportedProtocol:
  features: [Gateway]
  manifests: [gateway-invalid-listeners-unsupported-protocol.yaml]
  steps:
    - object: Gateway gateway-only-unsupported-protocols
      conditions: [Accepted False ListenersNotValid]
      all_listeners: {invalid: {routes: 0, kinds: [], conditions: [Accepted False UnsupportedProtocol]}}
    - object: Gateway gateway-supported-and-unsupported-protocols
      conditions: [Accepted True ListenersNotValid]
      all_listeners:
        http: {routes: 0, kinds: [HTTPRoute], conditions: [Accepted True Accepted]}
        invalid: {routes: 0, kinds: [], conditions: [Accepted False UnsupportedProtocol]}

GatewayInvalidParametersRef:
  features: [Gateway]
  manifests: [gateway-invalid-parameters-ref.yaml]
  steps:
    - {object: Gateway gateway-invalid-parameters-ref, conditions: [Accepted False InvalidParameters]}

GatewayInvalidRouteKind:
  features: [Gateway]
  manifests: [gateway-invalid-route-kind.yaml]
  steps:
    - object: Gateway gateway-only-invalid-route-kind
      all_listeners: {http: {routes: 0, kinds: [], conditions: [ResolvedRefs False InvalidRouteKinds]}}
    - object: Gateway gateway-supported-and-invalid-route-kind
      all_listeners: {http: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False InvalidRouteKinds]}}

GatewayInvalidTLSBackendConfiguration:
  features: [Gateway, GatewayBackendClientCertificate, HTTPRoute, BackendTLSPolicy]
  manifests: [gateway-invalid-tls-backend-configuration.yaml]
  steps:
    - object: Gateway gateway-client-certificate-nonexistent-secret
      conditions: [Accepted True Accepted, ResolvedRefs False InvalidClientCertificateRef]
    - object: Gateway gateway-client-certificate-unsupported-group
      conditions: [Accepted True Accepted, ResolvedRefs False InvalidClientCertificateRef]
    - object: Gateway gateway-client-certificate-unsupported-kind
      conditions: [Accepted True Accepted, ResolvedRefs False InvalidClientCertificateRef]
    - object: Gateway gateway-client-certificate-malformed-secret
      conditions: [Accepted True Accepted, ResolvedRefs False InvalidClientCertificateRef]
    - object: Gateway gateway-client-certificate-missing-reference-grant
      conditions: [Accepted True Accepted, ResolvedRefs False RefNotPermitted]

GatewayInvalidTLSConfiguration:
  features: [Gateway]
  manifests: [gateway-invalid-tls-configuration.yaml]
  steps:
    - object: Gateway gateway-certificate-nonexistent-secret
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False InvalidCertificateRef]}}
    - object: Gateway gateway-certificate-unsupported-group
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False InvalidCertificateRef]}}
    - object: Gateway gateway-certificate-unsupported-kind
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False InvalidCertificateRef]}}
    - object: Gateway gateway-certificate-malformed-secret
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False InvalidCertificateRef]}}

GatewayModifyListeners:
  features: [Gateway]
  manifests: [gateway-modify-listeners.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-add-listener}
    - patch: Gateway gateway-add-listener
      change:
        - op: add
          path: /spec/listeners/-
          value: {name: http, port: 80, protocol: HTTP, hostname: data.test.com, allowedRoutes: {namespaces: {from: All}}}
    - {ready: gateway-conformance-infra}
    - object: Gateway gateway-add-listener
      all_listeners:
        https: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}
        http: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}
    - {object: Gateway gateway-remove-listener}
    - {patch: Gateway gateway-remove-listener, change: [{op: remove, path: /spec/listeners/0}]}
    - {ready: gateway-conformance-infra}
    - object: Gateway gateway-remove-listener
      all_listeners: {http: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}}

GatewayObservedGenerationBump:
  features: [Gateway]
  manifests: [gateway-observed-generation-bump.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-observed-generation-bump}
    - patch: Gateway gateway-observed-generation-bump
      change:
        - op: add
          path: /spec/listeners/-
          value: {name: alternate, port: 80, protocol: HTTP, hostname: foo.com, allowedRoutes: {namespaces: {from: All}}}
    - {ready: gateway-conformance-infra}
    - {object: Gateway gateway-observed-generation-bump}

GatewayOptionalAddressValue:
  features: [Gateway, GatewayAddressEmpty]
  manifests: [gateway-optional-address-value.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: gateway-without-address-value}

GatewaySecretInvalidReferenceGrant:
  features: [Gateway, ReferenceGrant]
  manifests: [gateway-secret-invalid-reference-grant.yaml]
  steps:
    - object: Gateway gateway-secret-invalid-reference-grant
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False RefNotPermitted]}}

GatewaySecretMissingReferenceGrant:
  features: [Gateway, ReferenceGrant]
  manifests: [gateway-secret-missing-reference-grant.yaml]
  steps:
    - object: Gateway gateway-secret-missing-reference-grant
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [ResolvedRefs False RefNotPermitted]}}

GatewaySecretReferenceGrantAllInNamespace:
  features: [Gateway, ReferenceGrant]
  manifests: [gateway-secret-reference-grant-all-in-namespace.yaml]
  steps:
    - object: Gateway gateway-secret-reference-grant-all-in-namespace
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [Programmed True Programmed, ResolvedRefs True]}}

GatewaySecretReferenceGrantSpecific:
  features: [Gateway, ReferenceGrant]
  manifests: [gateway-secret-reference-grant-specific.yaml]
  steps:
    - object: Gateway gateway-secret-reference-grant-specific
      all_listeners: {https: {routes: 0, kinds: [HTTPRoute], conditions: [Programmed True Programmed, ResolvedRefs True]}}

GatewayStaticAddresses:
  features: [Gateway, GatewayStaticAddresses]
  manifests: [gateway-static-addresses.yaml]
  steps:
    - {object: Gateway gateway-static-addresses, conditions: [Accepted False UnsupportedAddress]}
    - {patch: Gateway gateway-static-addresses, change: [{op: remove, path: /spec/addresses/0}]}
    - {object: Gateway gateway-static-addresses, conditions: [Accepted True Accepted, Programmed False AddressNotUsable]}
    - {patch: Gateway gateway-static-addresses, change: [{op: remove, path: /spec/addresses/0}]}
    - {balancer: gateway-static-addresses}
    - object: Gateway gateway-static-addresses
      conditions: [Accepted True Accepted, Programmed True Programmed]
      all_listeners: {http: {routes: 0, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}}
      addresses: [{type: IPAddress, value: 192.0.2.10}]

GatewayTLSBackendClientCertificate:
  features: [Gateway, GatewayBackendClientCertificate, HTTPRoute, BackendTLSPolicy]
  manifests: [gateway-tls-backend-client-certificate.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: gateway-tls-backend-client-certificate}
    - {accepted: [gateway-tls-backend-client-certificate], resolved: true}
    - object: BackendTLSPolicy gateway-tls-backend-client-certificate-test
      parent: Gateway gateway-tls-backend-client-certificate
      conditions: [Accepted True Accepted]
    - {object: Gateway gateway-tls-backend-client-certificate, conditions: [ResolvedRefs True ResolvedRefs]}
    - {send: GET /, host: abc.example.com, backend_sni: abc.example.com, backend_client: tls-checks-client-certificate}

GatewayWithAttachedRoutes:
  features: [Gateway, HTTPRoute]
  manifests: [gateway-with-attached-routes.yaml]
  steps:
    - object: Gateway gateway-with-one-attached-route
      all_listeners: {http: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}}
    - object: Gateway gateway-with-two-attached-routes
      all_listeners: {http: {routes: 2, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}}
    - object: HTTPRoute http-route-not-accepted
      parent: Gateway gateway-with-two-attached-routes
      conditions: [Accepted False NoMatchingListenerHostname]
    - object: Gateway unresolved-gateway-with-one-attached-unresolved-route
      all_listeners: {tls: {routes: 1, kinds: [HTTPRoute], conditions: [Programmed False, ResolvedRefs False]}}
    - object: HTTPRoute http-route-4
      parent: Gateway unresolved-gateway-with-one-attached-unresolved-route
      conditions: [ResolvedRefs False]

GatewayWithAttachedRoutesWithPort8080:
  features: [Gateway, GatewayPort8080, HTTPRoute]
  manifests: [gateway-with-attached-routes-with-port-8080.yaml]
  steps:
    - object: Gateway gateway-with-two-listeners-and-one-attached-route
      all_listeners:
        http-unattached: {routes: 0, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}
        http: {routes: 1, kinds: [HTTPRoute], conditions: [Accepted True, ResolvedRefs True]}

GatewayFrontendClientCertificateValidationInsecureFallback:
  features: [Gateway, HTTPRoute, GatewayFrontendClientCertificateValidation, GatewayFrontendClientCertificateValidationInsecureFallback]
  manifests: [gateway-with-clientcertificate-validation-insecure-fallback.yaml]
  steps:
    - {gateway: client-validation-insecure-fallback}
    - {accepted: [client-cert-validation-insecure-fallback-test, client-cert-validation-insecure-fallback-test-no-hostname], resolved: true}
    - {object: Gateway client-validation-insecure-fallback, conditions: [InsecureFrontendValidationMode True ConfigurationChanged]}
    - send: GET /
      host: example.org
      backend: infra-backend-v1
      port: 443
      sni: example.org
      client: tls-validity-checks-client-certificate
    - send: GET /
      host: example.org
      backend: infra-backend-v1
      port: 443
      sni: example.org
      client: tls-validity-checks-per-port-client-certificate
    - {send: GET /, host: example.org, backend: infra-backend-v1, port: 443, sni: example.org}
    - send: GET /
      host: second-example.org
      backend: infra-backend-v2
      port: 8443
      sni: second-example.org
      client: tls-validity-checks-client-certificate
    - send: GET /
      host: second-example.org
      backend: infra-backend-v2
      port: 8443
      sni: second-example.org
      client: tls-validity-checks-per-port-client-certificate
    - {send: GET /, host: second-example.org, backend: infra-backend-v2, port: 8443, sni: second-example.org}

GatewayFrontendClientCertificateValidation:
  features: [Gateway, HTTPRoute, GatewayFrontendClientCertificateValidation]
  manifests: [gateway-with-clientcertificate-validation.yaml]
  steps:
    - {gateway: client-validation-default}
    - {accepted: [client-certificate-validation-https-test, client-certificate-validation-https-test-no-hostname], resolved: true}
    - send: GET /
      host: example.org
      backend: infra-backend-v1
      port: 443
      sni: example.org
      client: tls-validity-checks-client-certificate
    - send: GET /
      host: example.org
      port: 443
      sni: example.org
      client: tls-validity-checks-per-port-client-certificate
      fails: connection
    - send: GET /
      host: second-example.org
      backend: infra-backend-v2
      port: 8443
      sni: second-example.org
      client: tls-validity-checks-per-port-client-certificate
    - send: GET /
      host: second-example.org
      port: 8443
      sni: second-example.org
      client: tls-validity-checks-client-certificate
      fails: connection

GatewayInvalidFrontendClientCertificateValidation:
  features: [Gateway, HTTPRoute, ReferenceGrant, GatewayFrontendClientCertificateValidation]
  manifests: [gateway-with-invalid-clientcertificate-validation.yaml]
  steps:
    - object: Gateway gateway-with-invalid-client-cert-validation
      listeners:
        https: [Accepted True, ResolvedRefs True, Programmed True]
        https-unresolved: [ResolvedRefs False InvalidCACertificateRef, Accepted False NoValidCACertificate, Programmed False]
        https-invalid-kind: [ResolvedRefs False InvalidCACertificateKind, Accepted False NoValidCACertificate, Programmed False]
        https-grant-missing: [ResolvedRefs False RefNotPermitted, Accepted False NoValidCACertificate, Programmed False]

GatewayClassObservedGenerationBump:
  features: [Gateway]
  manifests: [gatewayclass-observed-generation-bump.yaml]
  steps:
    - {object: GatewayClass gatewayclass-observed-generation-bump, conditions: [Accepted]}
    - {patch: GatewayClass gatewayclass-observed-generation-bump, change: {spec: {description: new}}}
    - {object: GatewayClass gatewayclass-observed-generation-bump, conditions: [Accepted]}
