<!-- ComposePlan - the services that a Compose project would run. -->
<script lang="ts" module>
  export interface Service {
    readonly name: string
    readonly image: string | null
    readonly count: number
    readonly memory_bytes: number
    readonly port: number | null
    readonly publish: readonly string[]
    readonly mounts: readonly string[]
    readonly depends_on: readonly string[]
  }
</script>

<script lang="ts">
  import { bytes, plural } from '../lib/format'

  let { services }: { services: readonly Service[] } = $props()

  function factsOf(service: Service): string {
    const list = (label: string, values: readonly string[]): string[] => (values.length === 0 ? [] : [`${label} ${values.join(', ')}`])
    return [
      `${plural(service.count, 'replica')}${service.memory_bytes > 0 ? ` with up to ${bytes(service.memory_bytes)}` : ''}`,
      ...list('publishes', service.publish),
      ...list('mounts', service.mounts),
      ...list('starts after', service.depends_on),
    ].join('; ')
  }
</script>

<ul class="items" data-services>
  {#each services as service (service.name)}
    <li data-service={service.name}>
      <div class="what">
        <span><strong>{service.name}</strong> <code class="muted">{service.image ?? 'built from source'}</code></span>
        <span class="muted small">{factsOf(service)}</span>
      </div>
    </li>
  {/each}
</ul>
