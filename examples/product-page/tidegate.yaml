# A product page from four backend calls (`make run-product-page`). backends.yaml plays the shop's services.
# In a copy of this folder, start it with:
#   tidegate run --config backends.yaml &
#   tidegate run
node: { name: shop, data: "${EXAMPLE_DATA:-var}/shop", workers: 1 }
listeners: [{ address: "127.0.0.1:${LISTEN:-8080}" }]
admin: { listen: "127.0.0.1:${ADMIN:-9901}" }

upstreams:
  shop: "127.0.0.1:${UPSTREAM_1:-9001}"

apis:
  - name: shop
    routes:
      "GET /products/{id}":
        timeout: 5s
        aggregate:
          parts:
            product: { upstream: shop, path: "/catalog/{id}", merge: true }
            stock: { upstream: shop, path: "/stock/{id}", select: available }
            # Starts when the product has arrived, because it uses a value from it.
            seller: { upstream: shop, path: "/sellers/{product.seller_id}", cache: 1m }
            reviews: { upstream: shop, path: "/reviews/{id}", optional: true, timeout: 2s }

      "GET /products/{id}/card":
        aggregate:
          cache: 10s
          parts:
            product: { upstream: shop, path: "/catalog/{id}" }
            seller: { upstream: shop, path: "/sellers/{product.seller_id}" }
          template: |
            {"title": "$input.path('$.product.name'), sold by $input.path('$.seller.name')", "price": $input.json('$.product.price')}
