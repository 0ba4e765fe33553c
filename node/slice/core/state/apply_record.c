/* apply_record - the beginning and the end of a key's record, for several commands. */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "proto/model/vmid.h"

struct slice_record *apply_create_vm(struct step *t, const struct command *c, uint32_t slot)
{
    const struct slice_machine *m = slice_machine_at(t->s, c->machine);
    t->result->machine = c->machine;
    struct slice_record *r = state_record_write(t->s, slot);
    r->kind = RECORD_VM;
    r->digest = c->digest;
    r->earmark = c->earmark;
    r->number = ++t->s->core.totals.vms_created;
    r->vm = vmid_make(t->s->core.totals.tag, r->number);
    if (c->name[0] != '\0') {
        memcpy(r->name, c->name, sizeof r->name);
    } else if (t->head->version == 1) {
        r->named = NAMED_BY_NUMBER;
        vmid_name_1(r->vm, r->name);
    } else {
        r->named = NAMED_BY_ID;
        vmid_name(r->vm, r->name);
    }
    memcpy(r->labels, c->labels, sizeof r->labels);
    r->conditions = c->conditions;
    r->machine = c->machine;
    r->cores = c->cores;
    r->memory_bytes = c->memory_bytes;
    r->reservation = c->reservation;
    memcpy(r->machine_name, m->name, sizeof r->machine_name);
    memcpy(r->region, m->region, sizeof r->region);
    r->created_ms = t->stamp_ms;
    return r;
}

void apply_last_life(struct step *t, uint32_t slot)
{
    struct slice_record *r = state_record_write(t->s, slot);

    if (r->tenure.reserved) {
        r->tenure.access = (struct vm_access){.continues = 0};
    }
    r->expires_ms = t->s->core.totals.slice_ms +
                    (key_minted(&r->key) ? SLICE_KEY_LIFE_MS : SLICE_HASHED_KEY_LIFE_MS);
    state_queue_append(t->s, state_queue_of(r), slot);
}
