/*
 * audience - the cluster's setting for automatic ports, which several forms show.
 */
import type { ClusterAudience } from '../app/audience'
import { Resource } from './resource.svelte'

export const audience = new Resource<{ readonly automatic_ports: ClusterAudience }>(() => '/v1/audience')
export const AUDIENCE_MS = 10_000
