/* self - what this node says about itself. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "gossip/packet.h"
#include "node/loop/cluster/parts.h"
#include "node/loop/node_clock.h"
#include "proto/base/append.h"
#include "proto/base/clock.h"
#include "proto/model/cluster_version.h"
#include "proto/model/note_kind.h"

uint64_t node_random_u64(void)
{
    uint64_t value = 0;

    randombytes_buf(&value, sizeof value);
    return value;
}

static void say_leads(struct gossip_meta *meta, uint32_t tag, struct owner *owner)
{
    if (owner != NULL && meta->slice_count < GOSSIP_SLICES_MAX) {
        meta->slices[meta->slice_count++] =
            (struct gossip_slice){.tag = tag, .epoch = slice_totals(owner_state(owner))->term};
    }
}

static void set_note(struct gossip_meta *meta, unsigned kind, const char *note)
{
    (void)fly_copy_string(meta->note, sizeof meta->note, note);
    meta->note_kind = (uint8_t)(note[0] != '\0' ? kind : NOTE_KIND(UNSTATED));
}

/* Gossip carries one note, and neither of two lasting faults may hide the other. The refused row
 * therefore follows the first note, in place of its last words if necessary. */
static void append_refused_row(char note[static GOSSIP_NOTE_SIZE], const char *place)
{
    char row[GOSSIP_NOTE_SIZE / 2];
    size_t size = 0;
    size_t used = strlen(note);

    fly_text_append(row, sizeof row, &size, "; not applied: %s", place);
    while (used + size >= GOSSIP_NOTE_SIZE) {
        const char *space = memrchr(note, ' ', used);
        used = space != NULL ? (size_t)(space - note) : used - 1;
    }
    fly_text_append(note, GOSSIP_NOTE_SIZE, &used, "%s", row);
}

/* Other nodes take any note of a node that does not serve for a quarantine. */
static void add_inventory_note(const struct node *n, struct gossip_meta *meta)
{
    char note[GOSSIP_NOTE_SIZE];
    char row[INVENTORY_ROW_SIZE];
    const unsigned kind = node_inventory_note(n, note, row);
    const bool lasts = meta->note_kind == NOTE_KIND(NO_TLS) || meta->note_kind == NOTE_KIND(OTHER);

    if (meta->serving && meta->note[0] == '\0') {
        set_note(meta, kind, note);
    } else if (lasts && kind == NOTE_KIND(INVENTORY_FILE)) {
        append_refused_row(meta->note, row[0] != '\0' ? row : note);
    }
}

static void choose_note(const struct node *n, struct gossip_meta *meta)
{
    const bool is_quarantined = n->note[0] != '\0' && n->note_kind == NOTE_KIND(QUARANTINE);
    char twin[GOSSIP_NOTE_SIZE];

    if (n->leaves_for_good) {
        set_note(meta, NOTE_KIND(REMOVED), "stopped by flyrpc machines remove");
    } else if (!is_quarantined && twins_note(&n->twins, fly_clock_boot_ms(), twin)) {
        set_note(meta, NOTE_KIND(TWIN), twin);
    } else if (n->note[0] != '\0') {
        set_note(meta, n->note_kind, n->note);
    } else if (n->hooks->note != NULL) {
        unsigned kind = NOTE_KIND(OTHER);
        const char *note = n->hooks->note(n, &kind);
        set_note(meta, kind, note);
    }
}

void node_tell(struct node *n)
{
    struct gossip_meta meta = n->meta;
    struct owner *owner = n->host != NULL ? host_owner(n->host) : NULL;

    if (n->gossip == NULL) {
        return;
    }
    /* All logs move at once, and the cluster would seem to have no host for a moment. */
    meta.serving = atomic_load(&n->serving) || (n->told.serving && n->phase == SERVING &&
                                                n->host != NULL && host_is_moving(n->host));
    meta.keys = n->keys.view.digests;
    meta.clock_jump = (uint8_t)node_clock_last_jump();
    PLATFORM_CALL(n->hooks, describe_member, n, &meta);
    meta.shares = n->seating != NULL ? n->host != NULL && host_shares(n->host) : n->etcd != NULL;
    if (n->etcd != NULL) {
        meta.etcd_flags = (n->seating == NULL ? GOSSIP_ETCD_EXTERNAL : 0) |
                          (etcd_is_full(n->etcd) ? GOSSIP_ETCD_FULL : 0);
    }
    if (n->seating != NULL) {
        seating_tell(n->seating, &meta);
    }
    node_handover_tell(n, &meta);
    meta.slice_count = 0;
    say_leads(&meta, n->tag, owner);
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        const struct standby *s = &n->standbys[i];
        say_leads(&meta, s->tag, s->leads && meta.shares ? host_owner(s->host) : NULL);
    }
    choose_note(n, &meta);
    add_inventory_note(n, &meta);
    if (!packet_meta_same(&meta, &n->told)) {
        n->told = meta;
        gossip_thread_set_meta(n->gossip, &meta);
    }
}

uint16_t node_url_port(const char *url)
{
    const char *colon = strrchr(url, ':');

    return colon != NULL ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;
}

/* 0 also when it listens elsewhere than RPC: members have one address, and one way to speak. */
uint16_t node_nng_port(const struct node *n)
{
    const char *url = n->door != NULL ? door_url(n->door) : "";
    const char *rpc = n->server != NULL ? rpc_server_url(n->server, 0) : "";
    bool everywhere = strstr(url, "//0.0.0.0:") != NULL || strstr(url, "//[::]:") != NULL;
    const char *end = everywhere ? strchr(url, ':') : strrchr(url, ':');

    return end != NULL && strncmp(url, rpc, (size_t)(end + 1 - url)) == 0 ? node_url_port(url) : 0;
}

void node_self_member(const struct node *n, struct gossip_member *out)
{
    struct owner *owner = n->host != NULL ? host_owner(n->host) : NULL;

    *out = (struct gossip_member){.credential = n->identity.credential,
                                  .meta = {.roles = n->roles,
                                           .serving = atomic_load(&n->serving),
                                           .software = software_parse(FLY_VERSION)},
                                  .state = GOSSIP_ALIVE,
                                  .generation = n->identity.generation,
                                  .since_ms = n->began_ms,
                                  .self = true};
    out->credential.roles = n->roles;
    (void)fly_copy_string(out->credential.name, sizeof out->credential.name, n->name);
    (void)fly_copy_string(out->meta.region, sizeof out->meta.region, n->region);
    (void)gossip_address_parse("127.0.0.1:0", 0, &out->meta.address);
    if (n->server != NULL) {
        out->meta.rpc_port = node_url_port(rpc_server_url(n->server, 0));
    }
    out->meta.nng_port = node_nng_port(n);
    PLATFORM_CALL(n->hooks, describe_member, n, &out->meta);
    add_inventory_note(n, &out->meta);
    say_leads(&out->meta, n->tag, owner);
}
