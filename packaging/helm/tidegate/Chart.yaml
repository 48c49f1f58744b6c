apiVersion: v2
name: tidegate
description: A Gateway API and Ingress controller whose replicas share rate limits and a cache
type: application
version: 0.4.0
appVersion: 0.4.0
keywords: [gateway-api, ingress, api-gateway]
