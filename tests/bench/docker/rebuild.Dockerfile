# The row `rebuild` changes `source`. The packages stay in the cache.
FROM docker.io/library/bench:1 AS build
RUN cp -r /usr/lib /packages
COPY source /source
RUN sed s/line/built/ /source >/program

FROM docker.io/library/bench:1
COPY --from=build /packages /packages
COPY --from=build /program /program
CMD ["sleep", "1000000"]
