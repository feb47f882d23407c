FROM golang:1.26-alpine AS build
RUN apk add --no-cache ca-certificates tzdata
WORKDIR /src
COPY go.* ./
RUN go mod download
COPY . .
ARG VERSION=one
RUN CGO_ENABLED=0 go build -ldflags "-s -w -X 'main.version=version $VERSION'" -o /out/ ./...

FROM scratch AS small
COPY --from=build /usr/share/zoneinfo /usr/share/zoneinfo
COPY --from=build /out/same /bin/renamed
WORKDIR /work
ENV TZ=Asia/Tokyo
ENTRYPOINT ["renamed"]

FROM gcr.io/distroless/static-debian12
COPY --from=build /out /usr/local/bin
EXPOSE 8080
CMD ["sh", "-c", "same exit 0 && exec server"]
