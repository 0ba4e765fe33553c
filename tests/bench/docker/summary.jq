# One line for each row. A ratio compares the two figures of one round, and is above 1 if Flylight is better.
def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
def of($side): map(select(.side == $side).value) | median;
def rounded: if . == null then null else . * 1000 | round / 1000 end;
def ratio:
    (if .[0].unit | endswith("/s") then [of("flylight"), of("control")] else [of("control"), of("flylight")] end)
    | select(all(. > 0)) | .[0] / .[1];

. as $figures | $rows | split(",")[] as $row | $figures | map(select(.row == $row)) | select(length > 0)
| (group_by(.round) | map(ratio)) as $ratios
| (if $ratios == [] then null else $ratios | median end) as $ratio
| {summary: $row, unit: .[0].unit, flylight: of("flylight") | rounded, control: of("control") | rounded,
   ratio: $ratio | rounded, lowest: $ratios | min | rounded, highest: $ratios | max | rounded}
| if $row == "memory" then .target_mb = 1 | .met = (.flylight < 1)
  else .target = ({name: 0.72, gzip: 0.7, route: 0.95, "hosts-bulk": 0.75, "hosts-redis": 0.95, redis: 1,
                   connections: 1, unchanged: 1, rebuild: 0.667, start: 4}[$row] // 0.9)
       | .met = ($ratio >= .target) end
