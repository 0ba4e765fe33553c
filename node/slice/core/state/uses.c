#include "node/slice/core/state/uses.h"

size_t uses_size(uint32_t strings, uint32_t records)
{
    return (strings + (size_t)1) * (sizeof(struct slice_use) + sizeof(struct use_link) +
                                    USES_UNLISTED * sizeof(uint32_t)) +
           (records + (size_t)1) * sizeof(struct use_link);
}

void uses_init(struct slice_uses *u, void *memory, uint32_t strings, uint32_t records)
{
    u->sums = memory;
    u->subject_links = (void *)(u->sums + strings + 1);
    u->vm_links = u->subject_links + strings + 1;
    u->first_vm = (void *)(u->vm_links + records + 1);
    u->first_subject = 0;
}

static void enlist(struct use_link *links, uint32_t *first, uint32_t number, bool in)
{
    const struct use_link link = links[number];

    if (in) {
        links[number] = (struct use_link){.next = *first};
        links[*first].previous = number;
        *first = number;
    } else {
        *(link.previous != 0 ? &links[link.previous].next : first) = link.next;
        links[link.next].previous = link.previous;
    }
}

void uses_count(struct slice_uses *u, uint32_t subject, uint32_t slot, struct reservation amount,
                enum use_list list, bool in)
{
    struct slice_use *sum = &u->sums[subject];
    const uint64_t by = in ? 1 : UINT64_MAX;

    sum->vms += by;
    sum->millicores += by * amount.millicores;
    sum->memory_bytes += by * amount.memory_bytes;
    if (subject != 0 && sum->vms == (in ? 1 : 0)) {
        enlist(u->subject_links, &u->first_subject, subject, in);
    }
    if (list != USES_UNLISTED) {
        enlist(u->vm_links, &u->first_vm[subject][list], slot + 1, in);
    }
}
