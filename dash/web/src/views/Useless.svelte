<!--
  Useless - the useless machine: a map with a light wherever there are machines, and one button. It
  starts near the visitor, says hello, and turns itself off.
-->
<script lang="ts">
  import { geoNaturalEarth1, geoPath, type GeoPermissibleObjects } from 'd3-geo'
  import { feature } from 'topojson-client'
  import type { GeometryCollection, Topology } from 'topojson-specification'
  import land110 from 'world-atlas/land-110m.json'
  import type { Region } from '../core/types'
  import { word } from '../lib/format'
  import { place } from '../lib/labels'
  import { USELESS } from '../lib/launcher.svelte'
  import { live } from '../lib/live.svelte'
  import { near } from '../lib/near.svelte'
  import LaunchButton from '../parts/LaunchButton.svelte'
  import NearSelect from '../parts/NearSelect.svelte'

  const WIDTH = 1000
  const HEIGHT = 440
  const LETTER = 7.6
  const LINE = 15

  const topology = land110 as unknown as Topology<{ land: GeometryCollection }>
  const land: GeoPermissibleObjects = feature(topology, topology.objects.land)
  const projection = geoNaturalEarth1()
    .fitExtent([[0, 0], [WIDTH, HEIGHT]], { type: 'MultiPoint', coordinates: [[-168, -52], [180, -52], [-168, 76], [180, 76]] })
    .clipExtent([[0, 0], [WIDTH, HEIGHT]])
  const shape = geoPath(projection).digits(1)(land) ?? ''

  // which sites there are changes seldom, and their sums many times a second
  const sites = $derived(live.regions.filter((region) => region.machines > 0 && region.latitude !== null && region.longitude !== null))
  const key = $derived(sites.map((region) => region.code).join())
  let drawn = ''
  let marks: readonly { region: Region; x: number; y: number; label: { x: number; y: number } | null }[] = []
  const lights = $derived.by(() => {
    if (drawn !== key) {
      drawn = key
      const points = sites.map((region) => {
        const [x, y] = projection([region.longitude ?? 0, region.latitude ?? 0]) ?? [0, 0]
        const width = (region.city || region.code).length * LETTER
        return { x, y, radius: 9, width, height: LINE, weight: 1 }
      })
      const labels = place(points, WIDTH, HEIGHT)
      marks = sites.map((region, i) => ({ region, x: points[i]?.x ?? 0, y: points[i]?.y ?? 0, label: labels[i] ?? null }))
    }
    return marks
  })
  /** Where it would go; where nothing can run, the nearest site at all. */
  const target = $derived((near.for(USELESS.cores, USELESS.memory, true) ?? near.region)?.code)
</script>

<div class="useless">
  <h1>The useless machine</h1>
  <p class="muted">This demo VM starts near you, says hello, and turns itself off.</p>
  <svg
    viewBox="0 0 {WIDTH} {HEIGHT}"
    role="img"
    aria-label="World map of regions: {sites.map((region) => region.city || region.code).join(', ') || 'none yet'}"
  >
    <defs>
      <pattern id="dots" width="8" height="8" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><circle cx="4" cy="4" r="2.2" /></pattern>
      <pattern id="large-dots" width="14" height="14" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><circle cx="7" cy="7" r="4.2" /></pattern>
    </defs>
    <path d={shape} />
    {#each lights as one (one.region.code)}
      <g class:near={one.region.code === target}>
        <circle class="glow" cx={one.x} cy={one.y} r="18" />
        <circle class="light" cx={one.x} cy={one.y} r="5.5" />
        {#if one.label !== null}<text x={one.label.x} y={one.label.y} dy="0.35em">{one.region.city || one.region.code}</text>{/if}
      </g>
    {/each}
  </svg>
  <div class="under">
    <LaunchButton />
    <NearSelect />
  </div>
</div>
<p class="same">
  Command line: <code>flyrpc launch --region {word(target ?? 'SIN')} --memory 100MB --cores 1 --useless --wait</code>
</p>

<style>
  .useless {
    text-align: center;
  }
  h1 + p {
    margin-top: 6px;
  }
  svg {
    display: block;
    width: 100%;
    height: auto;
    margin-top: var(--s2);
  }
  pattern circle {
    fill: var(--land);
  }
  path {
    fill: url(#dots);
  }
  .glow {
    fill: var(--glow);
  }
  .light {
    fill: var(--light);
    stroke: var(--light-line);
  }
  text {
    fill: var(--soft);
    font: 500 13px var(--sans);
    text-anchor: middle;
    paint-order: stroke;
    stroke: var(--page);
    stroke-width: 4px;
    stroke-linejoin: round;
  }
  .near text {
    fill: var(--text);
    font-weight: 600;
  }
  .under {
    position: relative;
    display: grid;
    justify-items: center;
    gap: var(--s4);
    margin-top: -36px;
  }
  @media (max-width: 760px) {
    .under {
      margin-top: var(--s5);
    }
    text {
      display: none;
    }
    path {
      fill: url(#large-dots);
    }
    .light {
      r: 10px;
    }
    .glow {
      r: 34px;
    }
  }
</style>
