/* save_holdings - the holders, cordons and bookings of the listed machines. */
#include <stdlib.h>
#include <string.h>

#include "client/backup/save.h"
#include "client/lib/holdings.h"
#include "client/lib/output/holding.h"
#include "proto/model/cordon_note.h"

static int by_name(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__SavedMachine *const *)a)->name,
                  (*(Fly__V1__SavedMachine *const *)b)->name);
}

Fly__V1__SavedMachine *backup_find_machine(const Fly__V1__SavedHoldings *all, const char *name)
{
    const Fly__V1__SavedMachine wanted = {.name = (char *)(uintptr_t)name};
    const Fly__V1__SavedMachine *key = &wanted;
    Fly__V1__SavedMachine *const *found = all != NULL && all->n_machines > 0
                                              ? (Fly__V1__SavedMachine *const *)bsearch(
                                                    (const void *)&key, (const void *)all->machines,
                                                    all->n_machines, sizeof(void *), by_name)
                                              : NULL;

    return found != NULL ? *found : NULL;
}

/* One entry for each listed machine, from which save_holdings drops those without anything. */
static Fly__V1__SavedHoldings *list_machines(struct saving *s,
                                             const Fly__V1__ListMachinesReply *now)
{
    Fly__V1__SavedHoldings *all = backup_message(s->job, &fly__v1__saved_holdings__descriptor);

    for (size_t i = 0; i < now->n_machines; i++) {
        if (now->machines[i]->host == NULL) {
            Fly__V1__SavedMachine *m = backup_message(s->job, &fly__v1__saved_machine__descriptor);
            m->name = now->machines[i]->name;
            m->address = now->machines[i]->address;
            m->of_cluster_file = now->machines[i]->of_cluster_file;
            BACKUP_APPEND(s->job, all, machines, m);
        }
    }
    if (all->n_machines > 0) {
        qsort((void *)all->machines, all->n_machines, sizeof(void *), by_name);
    }
    return all;
}

static void note_holder(struct saving *s, Fly__V1__SavedMachine *m, const char *text)
{
    if (m->holder[0] == '\0') {
        m->holder = backup_text(s->job, "%s", text);
    } else if (strlen(m->holder) < HOLDING_TEXT_SIZE) {
        m->holder = backup_text(s->job, "%s; %s", m->holder, text);
    }
}

static void note_cordon(struct saving *s, Fly__V1__SavedMachine *m, const Fly__V1__Machine *closed)
{
    const Fly__V1__HelloReply *hello = s->job->command->session.hello;
    const bool tells_kind =
        hello != NULL && cluster_version_has(hello->cluster_version, CHANGE_RESTORED_MACHINES);

    if (tells_kind ? closed->own_cordon : closed->cordoned_by[0] != '\0') {
        m->cordoned = true;
        m->cordoned_by = backup_text(s->job, "%s", closed->cordoned_by);
        m->cordon_reason = backup_text(s->job, "%s", closed->cordon_reason);
    }
    if (closed->closed_by_restore ||
        (!m->cordoned && strcmp(closed->cordoned_by, CORDON_BY_CLUSTER) == 0)) {
        note_holder(s, m, "a holder that the cluster had lost");
    }
}

static void note(struct saving *s, const Fly__V1__SavedHoldings *all, const struct holding *h)
{
    Fly__V1__SavedMachine *m = backup_find_machine(all, h->machine);
    char text[HOLDING_TEXT_SIZE];

    if ((m == NULL || !m->of_cluster_file) && h->kind == HOLDING_BOOKING) {
        save_skip(s, backup_text(s->job, "%s", h->owner), backup_text(s->job, "%s", ""),
                  backup_text(s->job, "%s", holding_text_utc(h->vm, text)));
    } else if (m != NULL && h->kind == HOLDING_BOOKING) {
        const ProtobufCBinaryData packed = backup_pack(s->job, &h->vm->base);
        BACKUP_APPEND(s->job, m, bookings,
                      backup_unpack(s->job, &fly__v1__vm__descriptor, packed.data, packed.len));
    } else if (m != NULL && h->kind == HOLDING_CORDON) {
        note_cordon(s, m, h->closed);
    } else if (m != NULL) {
        note_holder(s, m,
                    h->vm != NULL ? holding_text_utc(h->vm, text) : holding_describe(h, text));
    }
}

/* The machines of a silent slice keep the bookings of the previous backup. */
static void note_silence(struct saving *s, const Fly__V1__SavedHoldings *all,
                         const Fly__V1__ListMachinesReply *now, const struct holdings *found)
{
    const bool is_own = strcmp(s->previous->cluster, s->job->order->cluster) == 0;
    char *none = backup_text(s->job, "%s", "");

    for (size_t i = 0; i < found->silent_count; i++) {
        save_skip(s, none, none,
                  backup_text(s->job, "any new bookings of slice %s, which does not answer",
                              found->silent[i]));
    }
    for (size_t i = 0; i < now->n_machines; i++) {
        Fly__V1__SavedMachine *m = backup_find_machine(all, now->machines[i]->name);
        if (m == NULL || !holdings_lack(found, now->machines[i]->slice)) {
            continue;
        }
        const Fly__V1__SavedMachine *before =
            is_own ? backup_find_machine(s->previous->holdings, m->name) : NULL;
        note_holder(s, m, "whoever had it while its peer did not answer");
        for (size_t k = 0; before != NULL && k < before->n_bookings; k++) {
            BACKUP_APPEND(s->job, m, bookings, before->bookings[k]);
        }
    }
}

/* Some machines may be missing, so the backup vouches for none, and keeps what it knew. */
static void keep_previous(struct saving *s, const char *why)
{
    if (strcmp(s->previous->cluster, s->job->order->cluster) == 0 &&
        s->previous->holdings != NULL) {
        s->manifest->holdings = s->previous->holdings;
        s->manifest->holdings->outdated = true;
    }
    char *none = backup_text(s->job, "%s", "");
    save_skip(s, none, none, backup_text(s->job, "any new bookings and cordons: %s", why));
}

void save_holdings(struct saving *s)
{
    const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_OF(HOLDING_BOOKING) |
                                             HOLDINGS_CLOSING,
                                         .timeout_ms = BACKUP_CALL_MS};
    const struct holdings_query bookings = {HOLDINGS_OF(HOLDING_BOOKING),
                                            .timeout_ms = BACKUP_CALL_MS};
    const bool has_file = s->manifest->machines_file[0] != '\0';
    const Fly__V1__ListMachinesReply *now = backup_list_machines(s->job);
    struct holdings found = {.count = 0};
    size_t kept = 0;

    if (now == NULL || holdings_fetch(&found, &s->job->command->session,
                                      has_file ? &query : &bookings) != FLY_OK) {
        keep_previous(s, now == NULL ? s->job->error.text : found.failure.message);
        holdings_fini(&found);
        return;
    }
    Fly__V1__SavedHoldings *all = list_machines(s, now);
    for (size_t i = 0; i < found.count; i++) {
        note(s, all, &found.items[i]);
    }
    note_silence(s, all, now, &found);
    holdings_fini(&found);
    /* The machines of a slice that was never heard are in no list. */
    all->outdated = now->n_unheard > 0;
    const Fly__V1__SavedHoldings listed = *all;
    const Fly__V1__SavedHoldings *before = s->previous->holdings;
    for (size_t i = 0; all->outdated && before != NULL && i < before->n_machines; i++) {
        if (backup_find_machine(&listed, before->machines[i]->name) == NULL) {
            BACKUP_APPEND(s->job, all, machines, before->machines[i]);
        }
    }
    for (size_t i = 0; i < all->n_machines; i++) {
        const Fly__V1__SavedMachine *m = all->machines[i];
        if (m->holder[0] != '\0' || m->cordoned || m->n_bookings > 0) {
            all->machines[kept++] = all->machines[i];
        }
    }
    all->n_machines = kept;
    if (kept > 0) {
        qsort((void *)all->machines, kept, sizeof(void *), by_name);
    }
    s->manifest->holdings = all;
}
