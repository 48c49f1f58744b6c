HTTPRouteCORS:
  features: [Gateway, HTTPRoute, HTTPRouteCORS]
  manifests: [httproute-cors.yaml]
  steps:
    - {gateway: same-namespace}
    - accepted: [cors-multiple-origins-methods-headers, cors-wildcard-methods, cors-wildcard-origin, cors-wildcard-methods-headers]
      resolved: true
    - send: OPTIONS /cors-1
      headers: {Origin: 'https://www.foo.com', access-control-request-method: GET, access-control-request-headers: 'x-header-1, x-header-2'}
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: 'https://www.foo.com'
        access-control-allow-methods: ['GET, OPTIONS', 'OPTIONS, GET']
        access-control-allow-headers: ['x-header-1, x-header-2', 'x-header-2, x-header-1']
        access-control-expose-headers: ['x-header-3, x-header-4', 'x-header-4, x-header-3']
        access-control-max-age: '3600'
        access-control-allow-credentials: 'true'
      ignore_spaces: true
    - send: OPTIONS /cors-1
      headers: {Origin: 'https://www.bar.com', access-control-request-method: GET, access-control-request-headers: 'x-header-1, x-header-2'}
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: 'https://www.bar.com'
        access-control-allow-methods: ['GET, OPTIONS', 'OPTIONS, GET']
        access-control-allow-headers: ['x-header-1, x-header-2', 'x-header-2, x-header-1']
        access-control-expose-headers: ['x-header-3, x-header-4', 'x-header-4, x-header-3']
        access-control-max-age: '3600'
        access-control-allow-credentials: 'true'
      ignore_spaces: true
    - send: OPTIONS /cors-1
      headers:
        Origin: 'https://xpto.www.bar.com'
        access-control-request-method: GET
        access-control-request-headers: 'x-header-1, x-header-2'
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: 'https://xpto.www.bar.com'
        access-control-allow-methods: ['GET, OPTIONS', 'OPTIONS, GET']
        access-control-allow-headers: ['x-header-1, x-header-2', 'x-header-2, x-header-1']
        access-control-expose-headers: ['x-header-3, x-header-4', 'x-header-4, x-header-3']
        access-control-max-age: '3600'
        access-control-allow-credentials: 'true'
      ignore_spaces: true
    - send: OPTIONS /cors-1
      headers: {Origin: 'https://foobar.com', access-control-request-method: GET}
      status: [200, 204, 403]
      forwarded: false
      response: {access-control-allow-origin: null}
    - send: GET /cors-1
      headers: {Origin: 'https://www.foo.com', access-control-request-method: GET, access-control-request-headers: 'x-header-1, x-header-2'}
      response: {access-control-allow-origin: 'https://www.foo.com'}
    - send: GET /cors-1
      headers: {Origin: 'https://www.bar.com', access-control-request-method: GET, access-control-request-headers: 'x-header-1, x-header-2'}
      response: {access-control-allow-origin: 'https://www.bar.com'}
    - send: GET /cors-1
      headers: {Origin: 'https://foobar.com', access-control-request-method: GET}
      response: {access-control-allow-origin: null}
    - send: OPTIONS /cors-2
      headers: {Origin: 'https://www.foo.com', access-control-request-method: POST}
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: 'https://www.foo.com'
        access-control-allow-methods: [POST, '*']
        access-control-allow-credentials: null
    - send: OPTIONS /cors-2
      headers: {Origin: 'https://www.foo.com', access-control-request-method: POST}
      status: [200, 204]
      forwarded: false
      response: {access-control-allow-credentials: null}
    - send: OPTIONS /cors-wildcard-origin
      headers: {Origin: 'https://foobar.com', access-control-request-method: PUT}
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: ['https://foobar.com', '*']
        access-control-allow-methods: PUT
        access-control-allow-credentials: null
    - send: OPTIONS /cors-wildcard-origin
      headers: {Origin: 'https://foobar.com:12345', access-control-request-method: PUT}
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: ['https://foobar.com:12345', '*']
        access-control-allow-methods: PUT
        access-control-allow-credentials: null
    - send: PUT /cors-wildcard-origin
      headers: {Origin: 'https://foobar.com:12345'}
      response: {access-control-allow-origin: ['https://foobar.com:12345', '*']}
    - send: PUT /cors-wildcard-origin
      headers: {Origin: 'https://foobar.com'}
      response: {access-control-allow-origin: ['https://foobar.com', '*'], access-control-allow-credentials: null}
    - send: OPTIONS /cors-wildcard-methods-headers
      headers:
        Origin: 'https://other.foo.com'
        access-control-request-method: PUT
        access-control-request-headers: 'x-header-1, x-header-2'
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: 'https://other.foo.com'
        access-control-allow-methods: PUT
        access-control-allow-headers: ['x-header-1, x-header-2', 'x-header-2, x-header-1']
        access-control-allow-credentials: 'true'
      ignore_spaces: true
    - send: OPTIONS /cors-wildcard-methods-headers-unauth
      headers:
        Origin: 'https://other.foo.com'
        access-control-request-method: PUT
        access-control-request-headers: 'x-header-1, x-header-2'
      status: [200, 204]
      forwarded: false
      response:
        access-control-allow-origin: ['https://other.foo.com', '*']
        access-control-allow-methods: [PUT, '*']
        access-control-allow-headers: ['x-header-1, x-header-2', 'x-header-2, x-header-1', '*']
        access-control-allow-credentials: null
      ignore_spaces: true
    - send: GET /cors-wildcard-methods-headers
      headers: {Origin: 'https://other.foo.com'}
      response: {access-control-allow-origin: 'https://other.foo.com', access-control-allow-credentials: 'true'}
    - send: GET /cors-wildcard-methods-headers-unauth
      headers: {Origin: 'https://other.foo.com'}
      response: {access-control-allow-origin: ['https://other.foo.com', '*'], access-control-allow-credentials: null}
