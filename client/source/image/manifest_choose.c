/* manifest_choose - which image of an index is wanted: by tag, then by architecture. */
#include <string.h>

#include "client/lib/advice.h"
#include "client/source/image/manifest.h"
#include "proto/base/append.h"
#include "proto/base/json_member.h"

enum { CHOICES_SIZE = 160 };

static const char *tag_of(const json_t *one)
{
    const json_t *notes = json_object_get(one, "annotations");
    const char *whole = fly_json_text(notes, "io.containerd.image.name");

    return whole[0] != '\0' ? whole : fly_json_text(notes, "org.opencontainers.image.ref.name");
}

static const char *arch_of(const json_t *one)
{
    return fly_json_text(json_object_get(one, "platform"), "architecture");
}

/* "app:v1" and "v1" mean docker.io/library/app:v1. */
static bool has_tag(const json_t *one, const char *tag)
{
    const char *name = tag_of(one);
    size_t size = strlen(name);
    size_t tag_size = strlen(tag);

    return size >= tag_size && strcmp(name + size - tag_size, tag) == 0 &&
           (size == tag_size || strchr(":/", name[size - tag_size - 1]) != NULL);
}

/* How an image was built stands beside it, as one for the architecture "unknown". */
static bool is_note(const json_t *one)
{
    return strcmp(arch_of(one), "unknown") == 0;
}

static bool is_for_linux(const json_t *one)
{
    const char *os = fly_json_text(json_object_get(one, "platform"), "os");

    return os[0] == '\0' || strcmp(os, "linux") == 0;
}

static const char *default_variant(const json_t *one)
{
    return strcmp(arch_of(one), "arm64") == 0   ? "v8"
           : strcmp(arch_of(one), "arm") == 0   ? "v7"
           : strcmp(arch_of(one), "amd64") == 0 ? "v1"
                                                : "";
}

static const char *variant_of(const json_t *one)
{
    const char *variant = fly_json_text(json_object_get(one, "platform"), "variant");

    return variant[0] != '\0' ? variant : default_variant(one);
}

static bool is_level(const char *variant)
{
    return variant[0] == 'v' && variant[1 + strspn(variant + 1, "0123456789.")] == '\0';
}

bool manifest_variant_runs(const json_t *one, const struct manifest_wish *wish,
                           struct fly_error *error)
{
    const char *variant = variant_of(one);

    if (wish->runs == NULL || !is_level(variant) ||
        strverscmp(variant, default_variant(one)) <= 0 ||
        wish->runs(wish->user, arch_of(one), variant)) {
        return true;
    }
    (void)fly_error_set(
        error, FLY_INVALID_ARGUMENT,
        "needs a processor for %.32s/%.16s, which no host has: use a tag for older processors",
        arch_of(one), variant);
    return false;
}

/* While a level is unknown, the lowest variant is the likeliest to run on every host. */
static bool is_lower_variant(const json_t *one, const json_t *other)
{
    return strcmp(arch_of(one), arch_of(other)) == 0 &&
           strverscmp(variant_of(one), variant_of(other)) < 0;
}

struct choice {
    const json_t *first; /* of those with the lowest variant */
    bool more;           /* another one than the first fits too */
};

/* NULL: any. */
static bool fits(const json_t *one, const char *tag, const char *arch)
{
    return !is_note(one) && is_for_linux(one) && (tag == NULL || has_tag(one, tag)) &&
           (arch == NULL || arch_of(one)[0] == '\0' || strcmp(arch_of(one), arch) == 0);
}

static struct choice choose(const json_t *index, const char *tag, const char *arch)
{
    struct choice choice = {0};
    const json_t *one = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(index, "manifests"), i, one)
    {
        if (!fits(one, tag, arch)) {
            continue;
        }
        if (choice.first == NULL) {
            choice.first = one;
        }
        choice.more = choice.more || strcmp(fly_json_text(one, "digest"),
                                            fly_json_text(choice.first, "digest")) != 0;
        choice.first = is_lower_variant(one, choice.first) ? one : choice.first;
    }
    return choice;
}

/* An arm64 host reports v8.9 from v8.5 on, and v9.9 from v9.0 on, which includes only v8.5. */
static bool surely_runs(const char *variant, const char *level)
{
    if (strcmp(level, "v9.9") == 0 && strncmp(variant, "v9", 2) == 0) {
        return strverscmp(variant, "v9.0") <= 0;
    }
    return strverscmp(variant, strverscmp(level, "v8.9") >= 0 ? "v8.5" : level) <= 0;
}

/* A replica may move to any host. An image without a variant is only the fallback, because it may
 * need more than the architecture's baseline. */
static const json_t *choose_variant(const json_t *index, const struct manifest_wish *wish,
                                    const char *arch, const json_t *fallback)
{
    const char *level = wish->level != NULL ? wish->level(wish->user, arch) : NULL;
    const json_t *best = NULL;
    const json_t *one = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(index, "manifests"), i, one)
    {
        const char *variant = fly_json_text(json_object_get(one, "platform"), "variant");
        if (level != NULL && fits(one, wish->tag, arch) && is_level(variant) &&
            surely_runs(variant, level) &&
            (best == NULL || strverscmp(variant, variant_of(best)) > 0)) {
            best = one;
        }
    }
    return best != NULL ? best : fallback;
}

/* Whether another one before it is called the same. */
static bool is_known(const json_t *index, size_t at, const char *(*name_of)(const json_t *one))
{
    const json_t *list = json_object_get(index, "manifests");
    size_t i = 0;

    while (strcmp(name_of(json_array_get(list, i)), name_of(json_array_get(list, at))) != 0) {
        i++;
    }
    return i < at;
}

/* What there is, for a refusal. */
static void put_names(const json_t *index, const char *(*name_of)(const json_t *one),
                      char out[static CHOICES_SIZE])
{
    const json_t *one = NULL;
    size_t size = 0;
    size_t i = 0;

    out[0] = '\0';
    json_array_foreach(json_object_get(index, "manifests"), i, one)
    {
        const char *name = name_of(one);
        if (name[0] == '\0' || is_note(one) || is_known(index, i, name_of)) {
            continue;
        }
        if (size + strlen(name) + sizeof ", , ..." > CHOICES_SIZE) {
            fly_text_append(out, CHOICES_SIZE, &size, "%s...", size > 0 ? ", " : "");
            return;
        }
        fly_text_append(out, CHOICES_SIZE, &size, "%s%s", size > 0 ? ", " : "", name);
    }
}

const json_t *manifest_choose(const json_t *index, const struct manifest_wish *wish,
                              struct fly_error *error)
{
    struct choice any = choose(index, wish->tag, NULL);
    const json_t *first = json_array_get(json_object_get(index, "manifests"), 0);
    char names[CHOICES_SIZE];

    if (any.first == NULL && wish->tag == NULL && !is_note(first) && !is_for_linux(first)) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "is for %.32s, but VMs run linux",
                            fly_json_text(json_object_get(first, "platform"), "os"));
        return NULL;
    }
    if (any.first == NULL && wish->tag != NULL) {
        put_names(index, tag_of, names);
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "has no image '%.64s'; it contains %s",
                            wish->tag, names[0] != '\0' ? names : "only unnamed images");
        return NULL;
    }
    if (any.first == NULL) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "has no image: save the image again");
        return NULL;
    }
    if (!any.more) {
        return any.first;
    }
    const char *preferred = wish->preferred != NULL && arch_of(any.first)[0] != '\0'
                                ? wish->preferred(wish->user)
                                : NULL;
    const char *arch = preferred != NULL ? preferred : wish->arch;
    const struct choice fit = choose(index, wish->tag, arch);
    if (fit.first == NULL) {
        put_names(index, arch_of, names);
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT,
                            "is not for %.32s, but for %s: choose one with %s", arch, names,
                            ADVISE_SETTING("arch", NULL));
        return NULL;
    }
    /* variants of one architecture have no names */
    if (fit.more && wish->tag == NULL && tag_of(fit.first)[0] != '\0') {
        put_names(index, tag_of, names);
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT,
                            "has several images: append a colon and one of these names: %s", names);
        return NULL;
    }
    return fit.more ? choose_variant(index, wish, arch, fit.first) : fit.first;
}
