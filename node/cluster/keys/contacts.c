#include "node/cluster/keys/contacts.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/keys.pb-c.h"
#include "node/cluster/keys/packed.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum { OTHERS_MAX = 4, SEEN_STEP_MS = 3600000 };

static const char file_name[] = "key-contacts";

struct contacts {
    const struct folder *folder;
    pthread_mutex_t lock;
    bool unsaved;
    uint32_t count;
    struct contact items[CONTACTS_MAX];
};

static void lock(struct contacts *c)
{
    FLY_CHECK(pthread_mutex_lock(&c->lock) == 0);
}

static void unlock(struct contacts *c)
{
    FLY_CHECK(pthread_mutex_unlock(&c->lock) == 0);
}

void contact_of(const struct gossip_member *member, int64_t now_ms, struct contact *out)
{
    *out = (struct contact){.credential = member->credential, .seen_ms = now_ms};
    directory_rpc_url(member, out->url);
}

bool contact_is_holder(const struct contact *contact)
{
    return (contact->credential.roles & NODE_ROLE_ADMIT) != 0;
}

/* A free place, or that of a contact that has gone stale; NULL: the contact is not needed. */
static struct contact *place_for(struct contacts *c, const struct contact *contact)
{
    struct contact *oldest = NULL;
    uint32_t alike = 0;

    for (uint32_t i = 0; i < c->count; i++) {
        if (contact_is_holder(&c->items[i]) == contact_is_holder(contact)) {
            alike++;
            oldest =
                oldest == NULL || c->items[i].seen_ms < oldest->seen_ms ? &c->items[i] : oldest;
        }
    }
    if (c->count < CONTACTS_MAX && (contact_is_holder(contact) || alike < OTHERS_MAX)) {
        return &c->items[c->count++];
    }
    return oldest != NULL && contact->seen_ms - oldest->seen_ms > INT64_C(2) * SEEN_STEP_MS ? oldest
                                                                                            : NULL;
}

void contacts_note(struct contacts *c, const struct contact *contact)
{
    struct contact *at = NULL;

    lock(c);
    for (uint32_t i = 0; i < c->count && at == NULL; i++) {
        at = node_id_equal(&c->items[i].credential.id, &contact->credential.id) ? &c->items[i]
                                                                                : NULL;
    }
    const bool same = at != NULL && strcmp(at->url, contact->url) == 0 &&
                      at->credential.roles == contact->credential.roles &&
                      llabs(contact->seen_ms - at->seen_ms) < SEEN_STEP_MS;
    at = at != NULL ? at : place_for(c, contact);
    if (!same && at != NULL) {
        *at = *contact;
        c->unsaved = true;
    }
    unlock(c);
}

static uint32_t drop(struct contacts *c, const struct node_id *id, const char *name)
{
    uint32_t dropped = 0;

    lock(c);
    for (uint32_t i = c->count; i > 0; i--) {
        const struct credential *credential = &c->items[i - 1].credential;
        if (id != NULL ? node_id_equal(&credential->id, id) : strcmp(credential->name, name) == 0) {
            c->items[i - 1] = c->items[--c->count];
            c->unsaved = true;
            dropped++;
        }
    }
    unlock(c);
    return dropped;
}

void contacts_drop(struct contacts *c, const struct node_id *id)
{
    (void)drop(c, id, "");
}

uint32_t contacts_drop_named(struct contacts *c, const char *name)
{
    return drop(c, NULL, name);
}

static int by_worth(const void *x, const void *y)
{
    const struct contact *a = x;
    const struct contact *b = y;

    if (contact_is_holder(a) != contact_is_holder(b)) {
        return contact_is_holder(a) ? -1 : 1;
    }
    return (a->seen_ms < b->seen_ms) - (a->seen_ms > b->seen_ms);
}

struct contact *contacts_copy(struct contacts *c, uint32_t *count)
{
    lock(c);
    struct contact *copy = calloc(c->count + 1, sizeof *copy);
    FLY_CHECK(copy != NULL);
    *count = c->count;
    memcpy(copy, c->items, c->count * sizeof *copy);
    unlock(c);
    qsort(copy, *count, sizeof *copy, by_worth);
    return copy;
}

static enum fly_status write_file(struct contacts *c, struct fly_error *error)
{
    Fly__V1__KeyContactsFile file = FLY__V1__KEY_CONTACTS_FILE__INIT;
    Fly__V1__KeyContact messages[CONTACTS_MAX];
    Fly__V1__KeyContact *pointers[CONTACTS_MAX];
    uint32_t count = 0;
    struct contact *all = contacts_copy(c, &count);
    uint8_t(*credentials)[CREDENTIAL_BYTES_MAX] = calloc(count + 1, sizeof *credentials);

    FLY_CHECK(credentials != NULL);
    for (uint32_t i = 0; i < count; i++) {
        fly__v1__key_contact__init(&messages[i]);
        messages[i].credential = (ProtobufCBinaryData){
            credential_encode(&all[i].credential, credentials[i]), credentials[i]};
        messages[i].url = all[i].url;
        messages[i].seen_at_ms = all[i].seen_ms;
        pointers[i] = &messages[i];
    }
    file.contacts = pointers;
    file.n_contacts = count;
    const enum fly_status status = packed_write(&file.base, c->folder, file_name, error);
    free(credentials);
    free(all);
    return status;
}

enum fly_status contacts_save(struct contacts *c, struct fly_error *error)
{
    lock(c);
    const bool unsaved = c->unsaved;
    c->unsaved = false;
    unlock(c);
    const enum fly_status status = unsaved ? write_file(c, error) : FLY_OK;
    if (status != FLY_OK) {
        lock(c);
        c->unsaved = true;
        unlock(c);
    }
    return status;
}

struct contacts *contacts_open(const struct folder *folder)
{
    struct contacts *c = calloc(1, sizeof *c);
    struct unpacked read;
    struct fly_error error;

    FLY_CHECK(c != NULL && pthread_mutex_init(&c->lock, NULL) == 0);
    c->folder = folder;
    if (unpacked_read(&read, &fly__v1__key_contacts_file__descriptor, folder, file_name, &error) !=
        FLY_OK) {
        fly_log_warn("keys.contacts_ignored", F_STR("error", error.text));
    }
    const Fly__V1__KeyContactsFile *file = read.message;
    for (size_t i = 0; file != NULL && i < file->n_contacts && c->count < CONTACTS_MAX; i++) {
        const Fly__V1__KeyContact *from = file->contacts[i];
        struct contact *to = &c->items[c->count];
        to->seen_ms = from->seen_at_ms;
        c->count += to->seen_ms >= 0 && fly_copy_string(to->url, sizeof to->url, from->url) &&
                    credential_decode(from->credential.data, from->credential.len, &to->credential,
                                      &error) == FLY_OK;
    }
    unpacked_fini(&read);
    return c;
}

void contacts_close(struct contacts *c)
{
    if (c != NULL) {
        (void)pthread_mutex_destroy(&c->lock);
        free(c);
    }
}
