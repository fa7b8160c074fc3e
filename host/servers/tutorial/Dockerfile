FROM golang:1.26 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -o /kv .

FROM alpine:3
COPY --from=build /kv /usr/local/bin/kv
ENTRYPOINT ["kv"]
