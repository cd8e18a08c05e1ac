# Atlas KV. In the project's root: docker build -f examples/atlas-kv/deploy/Dockerfile -t atlas-kv .
FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY . .
RUN npm run pack:atlas -- /packed
RUN mkdir /app && tar -xzf /packed/atlas-kv-*.tgz -C /app --strip-components=1
RUN ln -s bin/helios-atlasd bin/atlasctl bin/raft-example /app/

FROM node:26-bookworm-slim
COPY --from=build /app /app
# A new volume that is mounted there belongs to the user, too. /secret is for what the nodes share.
RUN install -d -m 700 -o node -g node /data /secret
USER node
WORKDIR /data
VOLUME /data
EXPOSE 6379 7000 8080
# Assumes plain HTTP on port 8080. Otherwise, give the container a different health check.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:8080/healthz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
# The image has no password, so protected mode refuses clients outside the container. Set ATLAS_REQUIREPASS or ATLAS_REQUIREPASS_FILE.
CMD ["/app/helios-atlasd", "--data-dir=/data", "--listen=:6379", "--http=:8080"]
