/*
 * host_rival - the store in which this node has led a slice was replaced by a rival.
 *
 * A stand-in sets its log aside. The slice's own peer takes its log home, from where host_adopt.c
 * compares it with the log in the remaining store. Whichever log is set aside gets a list of its
 * VMs.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "node/etcd/core/rival.h"
#include "node/slice/home.h"
#include "node/slice/host_parts.h"
#include "node/statedir/folder.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/model/vmid.h"

static void free_vms(struct host_vms *vms)
{
    free(vms->all);
    free(vms->text);
    *vms = (struct host_vms){.count = 0};
}

static void list_vms(const struct slice_state *state, struct host_vms *out)
{
    const size_t max = (size_t)slice_totals(state)->vms_started + slice_totals(state)->bookings;

    free_vms(out);
    out->all = calloc(max + 1, sizeof *out->all);
    FILE *text = open_memstream(&out->text, &out->size);
    FLY_CHECK(out->all != NULL && text != NULL);
    for (uint32_t slot = 0; slot < slice_record_slots(state) && out->count < max; slot++) {
        const struct slice_record *r = slice_record_at(state, slot);
        char id[VMID_TEXT_SIZE];
        if (r->kind == RECORD_VM && r->machine != SLICE_NONE) {
            out->all[out->count++] = (struct host_vm){.id = r->vm, .number = r->number};
            vmid_format(r->vm, id);
            (void)fprintf(text, "%s\t%s\t%s\t%s\n", id, r->name, r->machine_name, r->subject);
        }
    }
    FLY_CHECK(fclose(text) == 0);
}

enum fly_status host_write_vms(const struct host_vms *vms, const char *dir, struct fly_error *error)
{
    if (vms->text == NULL) {
        return FLY_OK;
    }
    struct folder folder = folder_part(dir);
    const enum fly_status status =
        folder_write(&folder, HOST_VMS_FILE, vms->text, vms->size, error);
    folder_close(&folder);
    return status;
}

void host_meet_rival(struct host *h, const char *state)
{
    if (host_ready_owner(h) == NULL || h->log_closing || h->dead || h->closing) {
        return;
    }
    h->rival.state = state;
    h->rival.served = h->log.etcd == NULL || etcd_log_leads(h->log.etcd);
    h->rival.saves = h->log.etcd != NULL;
    h->rival.contends = !h->standby;
}

enum fly_status host_make_aside(const char *dir, char path[static JOURNAL_DIR_MAX],
                                struct fly_error *error)
{
    const int size =
        snprintf(path, JOURNAL_DIR_MAX, "%s.superseded-%" PRId64, dir, fly_clock_wall_ms());

    if (size < 0 || size >= JOURNAL_DIR_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "state: the path is too long");
    }
    return mkdir(path, 0700) == 0
               ? FLY_OK
               : fly_error_set(error, FLY_UNAVAILABLE, "%.200s: %s", path, strerror(errno));
}

enum fly_status host_set_aside(struct host *h, uint64_t term, struct fly_error *error)
{
    char dir[JOURNAL_DIR_MAX];
    char path[JOURNAL_DIR_MAX];

    (void)snprintf(dir, sizeof dir, "%s/slices/%06" PRIx32, h->rival.state, h->config.tag);
    list_vms(host_state(h), &h->rival.folder);
    if (host_make_aside(dir, path, error) != FLY_OK ||
        home_write(path, term, h->state, error) != FLY_OK ||
        host_write_vms(&h->rival.folder, path, error) != FLY_OK) {
        return error->status;
    }
    fly_log_warn("slice.superseded", F_STR("continues_from", "etcd"),
                 F_U64("local_events", slice_totals(host_state(h))->seq), F_STR("copy", path));
    return FLY_OK;
}

void host_rival_closed(struct host *h)
{
    if (h->rival.contends && h->log.journal != NULL) {
        list_vms(host_state(h), &h->rival.folder);
    }
}

/* The remaining store gives higher numbers than its rival, so its new VMs are those above the
 * folder's last. */
bool host_rival_keeps_own(struct host *h)
{
    struct host_rival *r = &h->rival;
    struct rival_logs logs = {.served = r->served};

    if (!r->contends) {
        return false;
    }
    list_vms(host_state(h), &r->stored);
    for (size_t i = 0; i < r->stored.count; i++) {
        logs.stored += r->stored.all[i].number > h->adoption.folder.vms_created;
    }
    for (size_t i = 0; i < r->folder.count; i++) {
        if (slice_vm_find(host_state(h), r->folder.all[i].id) == SLICE_NONE) {
            logs.own_recent += r->folder.all[i].number > r->first_number;
        }
    }
    return rival_keeps_own(&logs);
}

void host_rival_end(struct host *h)
{
    h->rival.contends = false;
    h->rival.yields = false;
    free_vms(&h->rival.folder);
    free_vms(&h->rival.stored);
}
