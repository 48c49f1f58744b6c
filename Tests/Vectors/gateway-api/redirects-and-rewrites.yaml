HTTPRoute303Redirect:
  features: [Gateway, HTTPRoute, HTTPRoute303RedirectStatusCode]
  manifests: [httproute-303-redirect.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [303-redirect], resolved: true}
    - {send: POST /see-other, status: 303, location: {path: /see-other}}

HTTPRoute307Redirect:
  features: [Gateway, HTTPRoute, HTTPRoute307RedirectStatusCode]
  manifests: [httproute-307-redirect.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [307-redirect], resolved: true}
    - {send: GET /temporary, status: 307, location: {path: /temporary}}

HTTPRoute308Redirect:
  features: [Gateway, HTTPRoute, HTTPRoute308RedirectStatusCode]
  manifests: [httproute-308-redirect.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [308-redirect], resolved: true}
    - {send: GET /permanent, status: 308, location: {path: /permanent}}

HTTPRouteRedirectHostAndStatus:
  features: [Gateway, HTTPRoute]
  manifests: [httproute-redirect-host-and-status.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [redirect-host-and-status], resolved: true}
    - {send: GET /hostname-redirect, status: 302, location: {host: example.org}}
    - {send: GET /host-and-status, status: 301, location: {host: example.org}}

HTTPRouteRedirectPath:
  features: [Gateway, HTTPRoute, HTTPRoutePathRedirect]
  manifests: [httproute-redirect-path.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [redirect-path], resolved: true}
    - {send: GET /original-prefix/lemon, status: 302, location: {path: /replacement-prefix/lemon}}
    - {send: GET /full/path/original, status: 302, location: {path: /full-path-replacement}}
    - {send: GET /path-and-host, status: 302, location: {host: example.org, path: /replacement-prefix}}
    - {send: GET /path-and-status, status: 301, location: {path: /replacement-prefix}}
    - {send: GET /full-path-and-host, status: 302, location: {host: example.org, path: /replacement-full}}
    - {send: GET /full-path-and-status, status: 301, location: {path: /replacement-full}}

HTTPRouteRedirectPortAndScheme:
  features: [Gateway, HTTPRoute, HTTPRoutePortRedirect, GatewayPort8080]
  manifests: [httproute-redirect-port-and-scheme.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [http-route-for-listener-on-port-80], resolved: true}
    - {send: GET /scheme-nil-and-port-nil, status: 302, location: {scheme: http, host: example.org}}
    - {send: GET /scheme-nil-and-port-80, status: 302, location: {scheme: http, host: example.org}}
    - {send: GET /scheme-nil-and-port-8080, status: 302, location: {scheme: http, port: 8080, host: example.org}}
    - {send: GET /scheme-https-and-port-nil, status: 302, location: {scheme: https, host: example.org}}
    - {send: GET /scheme-https-and-port-443, status: 302, location: {scheme: https, host: example.org}}
    - {send: GET /scheme-https-and-port-8443, status: 302, location: {scheme: https, port: 8443, host: example.org}}
    - {gateway: same-namespace-with-http-listener-on-8080}
    - {accepted: [http-route-for-listener-on-port-8080], resolved: true}
    - {send: GET /scheme-nil-and-port-nil, status: 302, location: {scheme: http, port: 8080, host: example.org}}
    - {send: GET /scheme-nil-and-port-80, status: 302, location: {scheme: http, host: example.org}}
    - {send: GET /scheme-https-and-port-nil, status: 302, location: {scheme: https, host: example.org}}
    - {gateway: same-namespace-with-https-listener}
    - {accepted: [http-route-for-listener-on-port-443], resolved: true}
    - {send: GET /scheme-nil-and-port-nil, host: example.org, status: 302, location: {scheme: https, host: example.org}, sni: example.org}
    - {send: GET /scheme-nil-and-port-443, host: example.org, status: 302, location: {scheme: https, host: example.org}, sni: example.org}
    - send: GET /scheme-nil-and-port-8443
      host: example.org
      status: 302
      location: {scheme: https, port: 8443, host: example.org}
      sni: example.org
    - {send: GET /scheme-http-and-port-nil, host: example.org, status: 302, location: {scheme: http, host: example.org}, sni: example.org}
    - {send: GET /scheme-http-and-port-80, host: example.org, status: 302, location: {scheme: http, host: example.org}, sni: example.org}
    - send: GET /scheme-http-and-port-8080
      host: example.org
      status: 302
      location: {scheme: http, port: 8080, host: example.org}
      sni: example.org

HTTPRouteRedirectPort:
  features: [Gateway, HTTPRoute, HTTPRoutePortRedirect]
  manifests: [httproute-redirect-port.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [redirect-port], resolved: true}
    - {send: GET /port, status: 302, location: {port: 8083}}
    - {send: GET /port-and-host, status: 302, location: {host: example.org, port: 8083}}
    - {send: GET /port-and-status, status: 301, location: {port: 8083}}
    - {send: GET /port-and-host-and-status, status: 302, location: {port: 8083, host: example.org}}

HTTPRouteRedirectScheme:
  features: [Gateway, HTTPRoute, HTTPRouteSchemeRedirect]
  manifests: [httproute-redirect-scheme.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [redirect-scheme], resolved: true}
    - {send: GET /scheme, status: 302, location: {scheme: https}}
    - {send: GET /scheme-and-host, status: 302, location: {host: example.org, scheme: https}}
    - {send: GET /scheme-and-status, status: 301, location: {scheme: https}}
    - {send: GET /scheme-and-host-and-status, status: 302, location: {scheme: https, host: example.org}}

HTTPRouteRewriteHost:
  features: [Gateway, HTTPRoute, HTTPRouteHostRewrite]
  manifests: [httproute-rewrite-host.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [rewrite-host], resolved: true}
    - {send: GET /one, host: rewrite.example, backend: infra-backend-v1, received: {host: one.example.org}}
    - {send: GET /two, host: rewrite.example, backend: infra-backend-v2, received: {host: example.org}}
    - send: GET /rewrite-host-and-modify-headers
      host: rewrite.example
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1}
      backend: infra-backend-v2
      received:
        host: test.example.org
        headers:
          X-Header-Add: header-val-1
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Set: set-overwrites-values
          X-Header-Remove: null

HTTPRouteRewritePath:
  features: [Gateway, HTTPRoute, HTTPRoutePathRewrite]
  manifests: [httproute-rewrite-path.yaml]
  steps:
    - {gateway: same-namespace}
    - {accepted: [rewrite-path], resolved: true}
    - {send: GET /prefix/one/two, backend: infra-backend-v1, received: {path: /one/two}}
    - {send: GET /strip-prefix/three, backend: infra-backend-v1, received: {path: /three}}
    - {send: GET /strip-prefix, backend: infra-backend-v1, received: {path: /}}
    - {send: GET /full/one/two, backend: infra-backend-v1, received: {path: /one}}
    - send: GET /full/rewrite-path-and-modify-headers/test
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1, X-Header-Set: set-val}
      backend: infra-backend-v1
      received:
        path: /test
        headers:
          X-Header-Add: header-val-1
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Set: set-overwrites-values
          X-Header-Remove: null
    - send: GET /prefix/rewrite-path-and-modify-headers/one
      headers: {X-Header-Remove: remove-val, X-Header-Add-Append: append-val-1, X-Header-Set: set-val}
      backend: infra-backend-v1
      received:
        path: /prefix/one
        headers:
          X-Header-Add: header-val-1
          X-Header-Add-Append: 'append-val-1,header-val-2'
          X-Header-Set: set-overwrites-values
          X-Header-Remove: null
