#include "client/command/reserve/guard_relay.h"

#include <stdlib.h>

#include "proto/base/check.h"

static bool is_standard(struct relay_signal signal)
{
    return signal.number > 0 && signal.number < RELAY_SIGNALS;
}

void relay_seen(struct relay *relay, enum relay_bystander by, struct relay_signal signal,
                int64_t now_ms)
{
    if (is_standard(signal)) {
        /* A pattern may match the command without the client, whose next signal is then new. */
        const int64_t memory_ms = by == RELAY_TWIN ? RELAY_ECHO_MS : RELAY_MEMORY_MS;
        relay->seen[by][signal.number] = (struct relay_sighting){
            .sender = signal.sender, .seen_ms = now_ms, .until_ms = now_ms + memory_ms};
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

/* A sighting explains one signal and its echo, and no later signal of the same sender. The echo may
 * have another sender: both the shell and the kernel signal the job of a terminal that closes. */
static bool explains(struct relay_sighting *sighting, const struct relay_entry *entry)
{
    const int64_t seen_ms = sighting->seen_ms;
    const bool is_echo = llabs(entry->came_ms - seen_ms) < RELAY_ECHO_MS;

    if (entry->came_ms >= sighting->until_ms ||
        (sighting->sender != entry->signal.sender && !is_echo)) {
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
    if (explains(&relay->seen[RELAY_TWIN][*number], &entry)) {
        return RELAY_EACH;
    }
    return !by_witness ? RELAY_CLIENT : by_guard ? RELAY_EACH : RELAY_GROUP;
}
