#include "client/command/reserve/guard_relay.h"

#include "proto/base/check.h"

static bool is_standard(struct relay_signal signal)
{
    return signal.number > 0 && signal.number < RELAY_SIGNALS;
}

void relay_seen(struct relay *relay, enum relay_bystander by, struct relay_signal signal,
                int64_t now_ms)
{
    if (is_standard(signal)) {
        relay->seen[by][signal.number] = (struct relay_sighting){
            .sender = signal.sender, .seen_ms = now_ms, .until_ms = now_ms + RELAY_MEMORY_MS};
    }
}

void relay_add(struct relay *relay, struct relay_signal signal, int64_t now_ms)
{
    if (is_standard(signal) && relay->count < RELAY_QUEUE_SIZE) {
        relay->queue[(relay->first + relay->count++) % RELAY_QUEUE_SIZE] =
            (struct relay_entry){.signal = signal, .came_ms = now_ms};
    }
}

int64_t relay_due_ms(const struct relay *relay)
{
    return relay->count > 0 ? relay->queue[relay->first].came_ms + RELAY_DELAY_MS : INT64_MAX;
}

/* A sighting explains one signal and its echo, and no later signal of the same sender. */
static bool explains(struct relay_sighting *sighting, const struct relay_entry *entry)
{
    const int64_t seen_ms = sighting->seen_ms;

    if (entry->came_ms >= sighting->until_ms || sighting->sender != entry->signal.sender) {
        return false;
    }
    const int64_t until_ms = (seen_ms > entry->came_ms ? seen_ms : entry->came_ms) + RELAY_ECHO_MS;
    sighting->until_ms = until_ms < sighting->until_ms ? until_ms : sighting->until_ms;
    return true;
}

enum relay_reach relay_take(struct relay *relay, int *number)
{
    FLY_CHECK(relay->count > 0);
    const struct relay_entry entry = relay->queue[relay->first];

    relay->first = (relay->first + 1) % RELAY_QUEUE_SIZE;
    relay->count--;
    *number = entry.signal.number;
    const bool by_witness = explains(&relay->seen[RELAY_WITNESS][*number], &entry);
    const bool by_guard = explains(&relay->seen[RELAY_GUARD][*number], &entry);
    return !by_witness ? RELAY_CLIENT : by_guard ? RELAY_EACH : RELAY_GROUP;
}
