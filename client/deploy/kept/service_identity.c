#include "client/deploy/kept/service_identity.h"

#include <string.h>

#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/origin.h"
#include "client/deploy/kept/persistent.h"
#include "proto/base/check.h"
#include "proto/model/mounts.h"

const char *service_secrets_image(const char *name)
{
    char origin[ORIGIN_SIZE];

    origin_of_image(name, origin);
    return json_string_value(persistent_hold(json_string_nocheck(origin)));
}

/* Leaves out the volumes that are named after the service. Volumes that the service only reads
 * identify nothing by themselves. */
static json_t *list_volumes(const char *app, const struct secrets_process *p)
{
    const Fly__V1__Workload *w = &p->program->workload;
    json_t *volumes = json_object();
    bool writes = false;

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        json_t *text = json_sprintf("%s_%s_%s", app, p->name, v->path);
        json_t *key = json_sprintf("%s/%s", v->name, v->subpath);
        char anonymous[VOLUME_NAME_SIZE];
        volume_name_from(text != NULL ? json_string_value(text) : "", anonymous);
        if (strcmp(anonymous, v->name) != 0) {
            (void)json_object_set_new(volumes, json_string_value(key), json_true());
            writes = writes || !v->read_only;
        }
        json_decref(text);
        json_decref(key);
    }
    if (!writes) {
        (void)json_object_clear(volumes);
    }
    return volumes;
}

json_t *service_identity_describe(const char *app, const struct secrets_process *p)
{
    const Fly__V1__Image *image = p->program->workload.image;
    const char *name = p->image;

    if (name == NULL) {
        name = json_string_value(json_object_get(filled_read(&p->program->variables), "image"));
    }
    name = name != NULL ? name : service_secrets_image(image != NULL ? image->name : "");
    json_t *entry =
        json_pack("{s:o,s:o,s:O}", "image", json_string_nocheck(name), "volumes",
                  list_volumes(app, p), "variables", filled_persistent(&p->program->variables));
    FLY_CHECK(entry != NULL);
    return persistent_hold(entry);
}

static bool same_member(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

bool service_identity_equal(const json_t *a, const json_t *b)
{
    return json_object_size(json_object_get(a, "volumes")) > 0 && same_member(a, b, "volumes") &&
           same_member(a, b, "image");
}
