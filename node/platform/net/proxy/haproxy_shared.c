/* haproxy_shared - what the loop tells HAProxy's thread, and what it reads of the thread's state.
 */
#include <stdlib.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_thread.h"

void haproxy_ring(struct haproxy *h)
{
    const uint64_t one = 1;

    (void)!write(h->wake, &one, sizeof one);
}

void haproxy_want(struct haproxy *h, struct plan_copy *copies, uint32_t count)
{
    (void)pthread_mutex_lock(&h->mutex);
    free(h->wanted);
    h->wanted = copies;
    h->wanted_count = count;
    h->news = true;
    (void)pthread_mutex_unlock(&h->mutex);
    haproxy_ring(h);
}

void haproxy_want_replicas(struct haproxy *h, char *map)
{
    (void)pthread_mutex_lock(&h->mutex);
    free(h->wanted_replicas);
    h->wanted_replicas = map;
    (void)pthread_mutex_unlock(&h->mutex);
    haproxy_ring(h);
}

enum haproxy_state haproxy_state(const struct haproxy *h)
{
    return (enum haproxy_state)atomic_load(&h->state);
}

struct domain_proxy *haproxy_domains(const struct haproxy *h)
{
    return h->config.names.on ? h->layout.domains : NULL;
}

bool haproxy_serves(struct haproxy *h, uint64_t vm)
{
    bool serves = false;

    (void)pthread_mutex_lock(&h->mutex);
    for (uint32_t i = 0; i < h->served_count && !serves; i++) {
        serves = h->served[i] == vm;
    }
    (void)pthread_mutex_unlock(&h->mutex);
    return serves;
}

struct traffic_log *haproxy_traffic(struct haproxy *h)
{
    return &h->traffic;
}

struct blocked_set *haproxy_blocked(struct haproxy *h)
{
    return &h->blocked;
}

uint16_t haproxy_hosts_port(const struct haproxy *h)
{
    return atomic_load(&h->hosts_port);
}

uint16_t haproxy_lan_port(const struct haproxy *h)
{
    return atomic_load(&h->lan_port);
}

bool haproxy_is_full(const struct haproxy *h)
{
    return atomic_load(&h->full);
}

int haproxy_http_error(const struct haproxy *h)
{
    return atomic_load(&h->http_error);
}
