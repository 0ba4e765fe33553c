#include "node/cluster/managed_etcd/roster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv.pb-c.h"
#include "node/cluster/managed_etcd/council_name.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

void roster_url(const struct node_id *node, uint32_t seat, char out[static ROSTER_URL_SIZE])
{
    char name[COUNCIL_NAME_SIZE];

    council_name(node, seat, name);
    (void)snprintf(out, ROSTER_URL_SIZE, "unix://%s:1", name);
}

void roster_text(const struct council_member *members, size_t count,
                 char out[static ROSTER_TEXT_SIZE])
{
    char name[COUNCIL_NAME_SIZE];
    char url[ROSTER_URL_SIZE];
    size_t size = 0;

    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        council_name(&members[i].node, members[i].seat, name);
        roster_url(&members[i].node, members[i].seat, url);
        const bool fits =
            fly_text_append(out, ROSTER_TEXT_SIZE, &size, "%s%s=%s", i > 0 ? "," : "", name, url);
        FLY_CHECK(fits);
    }
}

static struct fly_bytes pack(const ProtobufCMessage *message)
{
    const size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *data = malloc(size + 1);

    FLY_CHECK(data != NULL);
    (void)protobuf_c_message_pack(message, data);
    return (struct fly_bytes){data, size};
}

struct fly_bytes roster_add(const struct node_id *node, uint32_t seat)
{
    Etcdserverpb__MemberAddRequest add = ETCDSERVERPB__MEMBER_ADD_REQUEST__INIT;
    char url[ROSTER_URL_SIZE];
    char *urls[] = {url};

    roster_url(node, seat, url);
    add.n_peerurls = 1;
    add.peerurls = urls;
    add.islearner = true;
    return pack(&add.base);
}

struct fly_bytes roster_change(uint64_t member)
{
    Etcdserverpb__MemberRemoveRequest change = ETCDSERVERPB__MEMBER_REMOVE_REQUEST__INIT;

    change.id = member;
    return pack(&change.base);
}

/* One that was not started yet has no name, but the URL that it was added with. */
static bool read_member(const Etcdserverpb__Member *m, struct council_member *out)
{
    char name[COUNCIL_NAME_SIZE];

    *out = (struct council_member){.id = m->id, .learns = m->islearner};
    return m->n_peerurls == 1 && sscanf(m->peerurls[0], "unix://%25[^:]:1", name) == 1 &&
           council_name_read(name, &out->node, &out->seat);
}

bool roster_read(struct fly_bytes reply, struct council_member out[static COUNCIL_SEATS_MAX + 1],
                 size_t *count)
{
    Etcdserverpb__MemberListResponse *all =
        etcdserverpb__member_list_response__unpack(NULL, reply.size, reply.data);
    bool good = all != NULL && all->n_members > 0 && all->n_members <= COUNCIL_SEATS_MAX + 1;

    *count = 0;
    for (size_t i = 0; good && i < all->n_members; i++) {
        good = read_member(all->members[i], &out[(*count)++]);
    }
    etcdserverpb__member_list_response__free_unpacked(all, NULL);
    return good;
}
