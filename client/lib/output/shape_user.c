#include "client/lib/output/shape_user.h"

#include "client/lib/output/shape.h"
#include "proto/base/time.h"

static json_t *list_of(char *const *names, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, shape_text(names[i]));
    }
    return list;
}

static json_t *notes_of(Fly__V1__TokenNote *const *notes, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list,
                                    json_pack("{s:o,s:o,s:o}", "id", shape_text(notes[i]->value),
                                              "scope", shape_text(notes[i]->scope), "expires_at",
                                              shape_time_or_null(notes[i]->expires_at_ms)));
    }
    return list;
}

json_t *shape_user(const Fly__V1__User *user)
{
    return json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "name", shape_text(user->name), "apps",
                     list_of(user->apps, user->n_apps), "shared_apps",
                     list_of(user->shared_apps, user->n_shared_apps), "trashed_apps",
                     list_of(user->trashed_apps, user->n_trashed_apps), "tokens",
                     notes_of(user->tokens, user->n_tokens), "invites",
                     notes_of(user->invites, user->n_invites), "revoked_at",
                     shape_time_or_null(user->revoked_at_ms));
}

json_t *shape_users(const ProtobufCMessage *reply)
{
    const Fly__V1__UsersReply *page = (const Fly__V1__UsersReply *)reply;
    json_t *users = json_array();

    for (size_t i = 0; i < page->n_users; i++) {
        (void)json_array_append_new(users, shape_user(page->users[i]));
    }
    return json_pack("{s:o,s:o}", "users", users, "next",
                     page->next[0] != '\0' ? shape_text(page->next) : json_null());
}
