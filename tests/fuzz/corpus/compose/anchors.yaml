x-a: &a {image: i, environment: [A, "B=${A:-x}"]}
services:
  web: {<<: [*a], ports: [1-3], depends_on: [db]}
  db: *a
---
services:
  web: {ports: !reset [], command: !override "a b"}
