# Fixed responses that stand in for a catalog, a stock service, a seller directory and a review service.
node: { name: backends, data: "${EXAMPLE_DATA:-var}/backends", workers: 1 }
listeners: [{ address: "127.0.0.1:${LISTEN:-9001}" }]
admin: { listen: "127.0.0.1:0" }

apis:
  - name: backends
    routes:
      GET /catalog/1: { mock: { body: '{"name": "Desk lamp", "price": 39.5, "seller_id": "lumen"}' } }
      GET /catalog/2: { mock: { body: '{"name": "Floor lamp", "price": 120, "seller_id": "lumen"}' } }
      "GET /stock/{id}": { mock: { body: '{"available": 12, "warehouse": "north"}' } }
      GET /sellers/lumen: { mock: { body: '{"name": "Lumen & Co", "rating": 4.8}' } }
      GET /reviews/1: { mock: { body: '[{"stars": 5, "text": "Bright"}]' } }
      GET /reviews/2: { mock: 503 }
