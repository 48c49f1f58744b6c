# An API that only signed requests reach. docs/guides/iam.md shows how to call it. Start it with:
#   BILLING_SECRET=a-secret-for-this-example tidegate run
listeners: [{ address: "127.0.0.1:8080" }]
iam:
  policies:
    read-orders:
      Version: "2012-10-17"
      Statement:
        - { Effect: Allow, Action: "execute-api:Invoke", Resource: "arn:aws:execute-api:*:*:shop/*/GET/orders/*" }
        - { Sid: NoArchive, Effect: Deny, Action: "execute-api:Invoke", Resource: "arn:aws:execute-api:*:*:shop/*/*/orders/archive" }
  users:
    billing:
      policies: [read-orders]
      access_keys: [{ id: AKIABILLING, secret: "${BILLING_SECRET}" }]
apis:
  - name: shop
    authorizer: aws_iam
    routes:
      "ANY /orders/{id}": { mock: { status: 200, body: "an order\n" } }
