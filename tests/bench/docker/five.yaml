x-service: &service {image: "bench:1", init: true, command: sleep infinity}
services:
  one: *service
  two: *service
  three: *service
  four: *service
  five: *service
