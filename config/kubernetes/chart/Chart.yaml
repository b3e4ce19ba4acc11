apiVersion: v2
name: bookshop-host
description: An application made of WebAssembly components, on several hosts that replicate its state
type: application
version: 0.1.0
appVersion: "0.1.0"
