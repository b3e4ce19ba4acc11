# The bookshop in three containers. Build the image with `cargo xtask package image`, then run this
# in the repository root:
#   podman load --input target/dist/bookshop-host-0.1.0-x86_64-image.tar
#   bookshop-host pack config/cluster.toml --machines alpha,beta,gamma --output config/bookshop.tar
#   docker compose --file config/compose.yaml up       (or: podman-compose)
# Then open http://localhost:8080. The shop survives stopping one host: docker compose stop beta
name: bookshop

x-host: &host
  image: ${IMAGE:-localhost/bookshop-host:0.1.0}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: always
  # Longer than cluster.drain-timeout, so that calls in flight can finish.
  stop_grace_period: 30s
  depends_on:
    certificates: { condition: service_completed_successfully }

services:
  # Generates any missing certificates, then exits. All containers can read all keys. For separate
  # machines, see docs/deploy.md.
  certificates:
    image: ${IMAGE:-localhost/bookshop-host:0.1.0}
    command: [certs, init, /bookshop.tar, --missing, --data, /data]
    read_only: true
    cap_drop: [ALL]
    volumes: ["./bookshop.tar:/bookshop.tar:ro", "certificates:/data/certs"]

  alpha:
    <<: *host
    command: [run, /bookshop.tar, --data, /data, --host, alpha]
    volumes: ["./bookshop.tar:/bookshop.tar:ro", "alpha:/data", "certificates:/data/certs:ro"]
    ports: ["127.0.0.1:8080:8080"]

  beta:
    <<: *host
    command: [run, /bookshop.tar, --data, /data, --host, beta]
    volumes: ["./bookshop.tar:/bookshop.tar:ro", "beta:/data", "certificates:/data/certs:ro"]
    ports: ["127.0.0.1:8081:8080"]

  gamma:
    <<: *host
    command: [run, /bookshop.tar, --data, /data, --host, gamma]
    volumes: ["./bookshop.tar:/bookshop.tar:ro", "gamma:/data", "certificates:/data/certs:ro"]
    ports: ["127.0.0.1:8082:8080"]

volumes: { certificates: {}, alpha: {}, beta: {}, gamma: {} }
