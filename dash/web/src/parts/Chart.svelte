<!-- Chart - a figure over the last minutes, from 0 to its limit. -->
<script lang="ts" module>
  /** So much of the past has room. */
  export const MINUTES = 5
</script>

<script lang="ts">
  interface Props {
    title: string
    /** How much it is now, in words. */
    now: string
    /** The same of `most`, for those who do not see the line. */
    most: string
    /** The limit, in words. */
    limit: string
    /** By time; 1 is the limit. */
    points: readonly { readonly timeMs: number; readonly part: number }[]
  }
  let { title, now, most, limit, points }: Props = $props()

  const WIDTH = 300
  const HEIGHT = 100
  /** Between two points that are further apart nobody looked. */
  const GAP_MS = 5000

  const line = $derived.by(() => {
    const end = points.at(-1)?.timeMs ?? 0
    let before = -Infinity
    return points
      .map(({ timeMs, part }) => {
        const x = WIDTH * (1 - (end - timeMs) / (MINUTES * 60_000))
        const y = HEIGHT * (1 - Math.min(1, part))
        const step = timeMs - before > GAP_MS ? 'M' : 'L'
        before = timeMs
        return `${step}${x.toFixed(1)} ${y.toFixed(1)}`
      })
      .join('')
  })
</script>

<figure>
  <figcaption>
    <h2>{title}</h2>
    <span class="muted small numbers">{now}<span class="hidden-text">, with a peak of {most} in the last {MINUTES} minutes</span></span>
  </figcaption>
  <div class="plot muted numbers" aria-hidden="true">
    <svg viewBox="0 0 {WIDTH} {HEIGHT}" preserveAspectRatio="none" focusable="false">
      <path class="grid" d="M0 0H{WIDTH}M0 {HEIGHT / 2}H{WIDTH}M0 {HEIGHT}H{WIDTH}" />
      <path class="line" d={line} />
    </svg>
    <span class="limit">{limit}</span><span class="zero">0</span>
    <span>{MINUTES} min ago</span><span class="end">now</span>
  </div>
</figure>

<style>
  figure {
    min-width: 0;
  }
  figcaption {
    display: flex;
    align-items: baseline;
    justify-content: space-between;
    gap: var(--s3);
    padding-bottom: var(--s3);
  }
  .plot {
    display: grid;
    grid-template-columns: 1fr auto 3.5rem;
    gap: var(--s1) var(--s2);
    font-size: var(--t-tiny);
    line-height: 1;
  }
  svg {
    grid-row: span 2;
    grid-column: span 2;
    width: 100%;
    height: 7.5rem;
    overflow: visible;
  }
  path {
    fill: none;
    vector-effect: non-scaling-stroke;
  }
  .grid {
    stroke: var(--line);
  }
  .line {
    stroke: var(--series-1);
    stroke-width: 1.75;
    stroke-linejoin: round;
    stroke-linecap: round;
  }
  .limit {
    margin-top: -0.4em;
  }
  .zero {
    align-self: end;
    margin-bottom: -0.4em;
  }
  .end {
    text-align: right;
  }
</style>
