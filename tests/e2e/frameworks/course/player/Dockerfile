FROM golang:alpine AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -o /player .

FROM scratch
COPY --from=build /player /player
CMD ["/player"]
