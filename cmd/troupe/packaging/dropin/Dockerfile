# Troupe in the place of apache/kafka, confluentinc/cp-kafka or bitnami/kafka. In the root of a clone:
#
#   docker build -t troupe-kafka -f cmd/troupe/packaging/dropin/Dockerfile .

FROM golang:1.26-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags='-s -w' -o /troupe ./cmd/troupe

FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl netcat-openbsd procps \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /troupe /usr/bin/troupe
COPY LICENSE /usr/share/doc/troupe/
COPY cmd/troupe/packaging/dropin /tmp/dropin
RUN sh /tmp/dropin/install && rm -r /tmp/dropin
USER 1000
WORKDIR /home/appuser
VOLUME /var/lib/kafka/data
EXPOSE 9092
CMD ["/etc/kafka/docker/run"]
