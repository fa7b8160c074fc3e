x-server: &server
  build: .
  restart: unless-stopped

services:
  kv1:
    <<: *server
    command: -id=kv1 -bootstrap -election-timeout=100ms
    ports: ["8080:8080"]
    volumes: ["data1:/var/lib/kv"]
  kv2:
    <<: *server
    command: -id=kv2 -join=kv1 -election-timeout=100ms
    volumes: ["data2:/var/lib/kv"]
  kv3:
    <<: *server
    command: -id=kv3 -join=kv1 -election-timeout=100ms
    volumes: ["data3:/var/lib/kv"]

volumes:
  data1:
  data2:
  data3:
