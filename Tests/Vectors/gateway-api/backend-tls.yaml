BackendTLSPolicyConflictResolution:
  features: [Gateway, HTTPRoute, BackendTLSPolicy]
  manifests: [backendtlspolicy-conflict-resolution.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: same-namespace}
    - {accepted: [backendtlspolicy-conflict-resolution], resolved: true}
    - {object: BackendTLSPolicy conflicted-without-section-name-1, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {object: BackendTLSPolicy conflicted-without-section-name-2, parent: Gateway same-namespace, conditions: [Accepted False Conflicted]}
    - {object: BackendTLSPolicy not-conflicted-without-section-name, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {object: BackendTLSPolicy conflicted-with-section-name-1, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {object: BackendTLSPolicy conflicted-with-section-name-2, parent: Gateway same-namespace, conditions: [Accepted False Conflicted]}
    - {object: BackendTLSPolicy not-conflicted-with-section-name, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-conflicted-without-section-name, host: abc.example.com, backend_sni: other.example.com}
    - {send: GET /backendtlspolicy-conflicted-with-section-name, host: abc.example.com, backend_sni: other.example.com}
    - {send: GET /backendtlspolicy-not-conflicted-with-section-name, host: abc.example.com, backend_sni: other.example.com}
    - {send: GET /backendtlspolicy-not-conflicted-without-section-name, host: abc.example.com, backend_sni: abc.example.com}

BackendTLSPolicyInvalidCACertificateRef:
  features: [Gateway, HTTPRoute, BackendTLSPolicy]
  manifests: [backendtlspolicy-invalid-ca-certificate-ref.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: same-namespace}
    - {accepted: [backendtlspolicy-invalid-ca-certificate-ref]}
    - object: BackendTLSPolicy nonexistent-ca-certificate-ref
      parent: Gateway same-namespace
      conditions: [Accepted False NoValidCACertificate, ResolvedRefs False InvalidCACertificateRef]
    - {send: GET /backendtlspolicy-nonexistent-ca-certificate-ref, host: abc.example.com, status: [500, 502, 503]}
    - object: BackendTLSPolicy malformed-ca-certificate-ref
      parent: Gateway same-namespace
      conditions: [Accepted False NoValidCACertificate, ResolvedRefs False InvalidCACertificateRef]
    - {send: GET /backendtlspolicy-malformed-ca-certificate-ref, host: abc.example.com, status: [500, 502, 503]}

BackendTLSPolicyInvalidKind:
  features: [Gateway, HTTPRoute, BackendTLSPolicy]
  manifests: [backendtlspolicy-invalid-kind.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: same-namespace}
    - {accepted: [backendtlspolicy-invalid-kind-test]}
    - object: BackendTLSPolicy invalid-kind
      parent: Gateway same-namespace
      conditions: [Accepted False NoValidCACertificate, ResolvedRefs False InvalidKind]
    - {send: GET /backendtlspolicy-invalid-kind, host: abc.example.com, status: [500, 502, 503]}

BackendTLSPolicyObservedGenerationBump:
  features: [Gateway, HTTPRoute, BackendTLSPolicy]
  manifests: [backendtlspolicy-observed-generation-bump.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {object: BackendTLSPolicy observed-generation-bump, parent: Gateway same-namespace}
    - {patch: BackendTLSPolicy observed-generation-bump, change: {spec: {validation: {hostname: foo.example.com}}}}
    - {object: BackendTLSPolicy observed-generation-bump, parent: Gateway same-namespace, conditions: [Accepted True]}

BackendTLSPolicySANValidation:
  features: [Gateway, HTTPRoute, BackendTLSPolicy, BackendTLSPolicySANValidation]
  manifests: [backendtlspolicy-san.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: same-namespace}
    - {accepted: [backendtlspolicy-san-test], resolved: true}
    - {object: BackendTLSPolicy san-dns, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-san-dns, host: abc.example.com, backend_sni: abc.example.com}
    - {object: BackendTLSPolicy san-dns-mismatch, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-san-dns-mismatch, host: abc.example.com, fails: response}
    - {object: BackendTLSPolicy san-uri, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-san-uri, host: abc.example.com, backend_sni: abc.example.com}
    - {object: BackendTLSPolicy san-uri-mismatch, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-san-uri-mismatch, host: abc.example.com, fails: response}
    - {object: BackendTLSPolicy multiple-sans, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-multiple-sans, host: abc.example.com, backend_sni: abc.example.com}
    - {object: BackendTLSPolicy multiple-mismatch-sans, parent: Gateway same-namespace, conditions: [Accepted True Accepted]}
    - {send: GET /backendtlspolicy-multiple-mismatch-sans, host: abc.example.com, fails: response}

BackendTLSPolicy:
  features: [Gateway, HTTPRoute, BackendTLSPolicy]
  manifests: [backendtlspolicy.yaml]
  steps:
    - {ready: gateway-conformance-infra}
    - {gateway: same-namespace-with-https-listener}
    - {accepted: [backendtlspolicy-reencrypt], resolved: true}
    - object: BackendTLSPolicy normative-test
      parent: Gateway same-namespace-with-https-listener
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
    - {send: GET /backendtlspolicy, host: https-listener.org, backend_sni: abc.example.com, sni: https-listener.org}
    - {gateway: same-namespace}
    - {accepted: [backendtlspolicy], resolved: true}
    - object: BackendTLSPolicy normative-test
      parent: Gateway same-namespace
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
    - {send: GET /backendtlspolicy, host: abc.example.com, backend_sni: abc.example.com}
    - object: BackendTLSPolicy host-mismatch
      parent: Gateway same-namespace
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
    - {send: GET /backendtlspolicy-host-mismatch, host: abc.example.org, fails: response}
    - object: BackendTLSPolicy cert-mismatch
      parent: Gateway same-namespace
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
    - {send: GET /backendtlspolicy-cert-mismatch, host: abc.example.com, fails: response}
    - object: BackendTLSPolicy reconcile-test
      parent: Gateway same-namespace
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
    - patch: BackendTLSPolicy reconcile-test
      change: {spec: {validation: {caCertificateRefs: [{group: '', kind: ConfigMap, name: tls-checks-ca-certificate-reconcile-test}]}}}
    - object: BackendTLSPolicy reconcile-test
      parent: Gateway same-namespace
      conditions: [Accepted False NoValidCACertificate, ResolvedRefs False InvalidCACertificateRef]
    - {authority: tls-checks-ca-certificate-reconcile-test, like: tls-checks-ca-certificate}
    - object: BackendTLSPolicy reconcile-test
      parent: Gateway same-namespace
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
    - {patch: ConfigMap tls-checks-ca-certificate-reconcile-test, change: {data: {ca.crt: ''}}}
    - object: BackendTLSPolicy reconcile-test
      parent: Gateway same-namespace
      conditions: [Accepted False NoValidCACertificate, ResolvedRefs False InvalidCACertificateRef]
    - {authority: tls-checks-ca-certificate-reconcile-test, like: tls-checks-ca-certificate}
    - object: BackendTLSPolicy reconcile-test
      parent: Gateway same-namespace
      conditions: [Accepted True Accepted, ResolvedRefs True ResolvedRefs]
