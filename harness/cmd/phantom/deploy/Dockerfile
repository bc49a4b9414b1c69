# An image with one static program. At the root of the module:
#   docker build -f harness/cmd/phantom/deploy/Dockerfile -t phantomdb .
#   docker run -i --rm phantomdb user phantom < password.txt > users
#   docker run -d --name phantomdb --stop-timeout 60 -v phantomdb:/data -v "$PWD/users:/users:ro" -p 127.0.0.1:5432:5432 phantomdb serve --data /data/node --sql 0.0.0.0:5432 --users /users
# --stop-timeout is longer than --drain, in which clients end what they have under way.
FROM golang:1.27 AS build
ARG TARGETARCH
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN go build -trimpath -tags=pebblegozstd,netgo,osusergo -pgo=harness/cmd/phantom/release.pgo -ldflags='-s -w -extldflags=-static' \
	-o /programs/$TARGETARCH/ ./harness/cmd/phantom && mkdir /programs/data

# A release replaces this stage by a directory with the programs of its archives.
FROM scratch AS programs
COPY --from=build /programs /

FROM scratch
ARG TARGETARCH
COPY --from=programs /$TARGETARCH/phantom /phantom
COPY --from=programs --chown=65532:65532 /data /data
COPY --from=programs --chown=65532:65532 /data /tmp
USER 65532:65532
VOLUME /data
EXPOSE 7400 5432 7480
STOPSIGNAL SIGTERM
ENTRYPOINT ["/phantom"]
CMD ["serve", "--data", "/data/node"]
