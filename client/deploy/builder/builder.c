#include "client/deploy/builder/builder.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/deploy/builder/hosts.h"
#include "client/deploy/deploy_calls.h"
#include "client/source/dockerfile/build.h"
#include "client/source/dockerfile/mount_targets.h"
#include "client/source/image/manifest.h"
#include "client/workload/host_arch.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/base/time.h"

enum { TIMEOUT_MAX_MS = 86400000 };

/* What one host can do for the Dockerfile. */
struct offer {
    const char *name;
    const char *arch;
    const char *image;
    unsigned version;
    bool preferred_arch;
    uint64_t rank; /* the same for each build of a user, so that builds find their cache */
};

void builder_take_timeout(struct builder_options *options, const char *value)
{
    if (!fly_duration_parse(value, &options->timeout_ms) || options->timeout_ms < 1000 ||
        options->timeout_ms > TIMEOUT_MAX_MS) {
        command_usage("--build-timeout: invalid duration '%.40s': must be 1s to 24h, such as 20m",
                      value);
    }
}

/* --- hosts --- */

static bool reads(const char *text, unsigned version, struct dockerfile_feature *lack)
{
    char *adapted = version != 0 ? dockerfile_adapt(text, version, lack) : NULL;
    const bool fits = adapted != NULL;

    free(adapted);
    return fits;
}

/* False: `why` says what the host lacks. */
static bool make_offer(const json_t *host, const char *text, struct offer *offer,
                       char why[static FLY_ERROR_TEXT_SIZE])
{
    const char *setting = fly_json_text(host, "builder");
    const unsigned own = dockerfile_parse_version(fly_json_text(host, "buildah"));
    const bool automatic = strcmp(setting, BUILDER_AUTO) == 0;
    struct dockerfile_feature lack = {.line = 0};

    offer->arch = fly_json_text(host, "arch");
    offer->version = reads(text, own, &lack) ? own : 0;
    offer->image = "";
    if (strcmp(setting, BUILDER_OFF) == 0) {
        (void)snprintf(why, FLY_ERROR_TEXT_SIZE, "the host %.64s has the setting builder off",
                       offer->name);
        return false;
    }
    if (!automatic && strcmp(setting, BUILDER_BUILDAH) != 0) {
        offer->image = setting;
    } else if (offer->version == 0 && automatic && reads(text, BUILDER_IMAGE_VERSION, &lack)) {
        offer->image = BUILDER_IMAGE;
    } else if (offer->version == 0 && lack.line == 0) {
        (void)snprintf(why, FLY_ERROR_TEXT_SIZE,
                       "the host %.64s has no buildah: run 'apt install buildah netavark' there, "
                       "and restart its node",
                       offer->name);
    } else if (offer->version == 0) {
        (void)snprintf(why, FLY_ERROR_TEXT_SIZE,
                       "the builder of the host %.64s does not support %s in line %u", offer->name,
                       lack.name, lack.line);
    }
    return offer->version != 0 || offer->image[0] != '\0';
}

static uint64_t rank_of(const char *subject, const char *host)
{
    char text[2 * FLY_NAME_SIZE + 1];
    uint8_t hash[crypto_generichash_BYTES_MIN];

    (void)snprintf(text, sizeof text, "%.63s %.63s", subject, host);
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    return fly_load_u64(hash);
}

/* A host's own buildah comes first, because it needs no registry. */
static int by_preference(const void *x, const void *y)
{
    const struct offer *a = x;
    const struct offer *b = y;

    if (a->preferred_arch != b->preferred_arch) {
        return a->preferred_arch ? -1 : 1;
    }
    if ((a->image[0] == '\0') != (b->image[0] == '\0')) {
        return a->image[0] == '\0' ? -1 : 1;
    }
    return (a->rank > b->rank) - (a->rank < b->rank);
}

/* The others stand in for the first host, if they would build in the same way. */
static void take_offers(const struct offer *offers, size_t count, struct builder *out)
{
    out->version = offers[0].version;
    (void)fly_copy_string(out->arch, sizeof out->arch, offers[0].arch);
    (void)fly_copy_string(out->image, sizeof out->image, offers[0].image);
    for (size_t i = 0; i < count && out->hosts.count < REGION_LIST_MAX; i++) {
        if (strcmp(offers[i].arch, out->arch) == 0 && strcmp(offers[i].image, out->image) == 0 &&
            offers[i].version >= out->version) {
            (void)fly_copy_string(out->hosts.names[out->hosts.count++], FLY_NAME_SIZE,
                                  offers[i].name);
        }
    }
}

/* False: out->reason says why there is none. */
static bool find_hosts(const struct builder_request *request, const char *text, struct builder *out)
{
    const char *regions = request->app->region[0] != '\0' ? request->app->region : "any";
    const struct token_claims claims = deploy_claims(request->command);
    json_t *hosts = hosts_list_builders(request->command, regions, request->arch);
    struct offer *offers = calloc(json_object_size(hosts) + 1, sizeof *offers);
    const char *usual = request->arch != NULL ? request->arch : host_arch_find(request->command);
    const char *name = NULL;
    const json_t *host = NULL;
    size_t count = 0;

    FLY_CHECK(offers != NULL);
    (void)snprintf(out->reason, sizeof out->reason, "no %.16s%shost in %.100s is available",
                   request->arch != NULL ? request->arch : "", request->arch != NULL ? " " : "",
                   region_is_any(regions) ? "the cluster" : regions);
    json_object_foreach(hosts, name, host)
    {
        struct offer *offer = &offers[count];
        *offer = (struct offer){.name = name, .rank = rank_of(claims.subject, name)};
        count += make_offer(host, text, offer, out->reason);
        offer->preferred_arch = strcmp(offer->arch, usual != NULL ? usual : image_own_arch()) == 0;
    }
    if (count > 0) {
        qsort(offers, count, sizeof *offers, by_preference);
        take_offers(offers, count, out);
    }
    free(offers);
    json_decref(hosts);
    return count > 0;
}

static bool choose_host(const struct builder_request *request, const char *text,
                        struct builder *out)
{
    struct command *command = request->command;

    if (command->session.hello == NULL) { /* a plan works without a cluster */
        return true;
    }
    if ((deploy_claims(command).scopes & TOKEN_SCOPE_EXEC) == 0) {
        (void)fly_copy_string(out->reason, sizeof out->reason,
                              "a build on a host needs a token with the scope exec");
        return false;
    }
    return find_hosts(request, text, out);
}

/* --- the choice --- */

/* This computer comes first: a Dockerfile may name an image or a registry that only it has. */
void builder_choose(const struct builder_request *request, const char *text, struct builder *out)
{
    const struct builder_options *options = request->options;
    const bool free_choice = options->place == BUILDER_NOWHERE && !request->isolated;
    const char *reason = NULL;

    *out = (struct builder){.place = BUILDER_NOWHERE};
    if (options->place == BUILDER_LOCAL || (free_choice && dockerfile_can_build(text))) {
        out->place = BUILDER_LOCAL;
        reason = free_choice ? "it has a builder for the Dockerfile" : "--builder local is set";
    } else if (choose_host(request, text, out)) {
        out->place = BUILDER_HOST;
        reason = request->isolated ? "only hosts build an upload or an isolated repository"
                 : free_choice     ? "this computer has no builder for the Dockerfile"
                                   : "--builder host is set";
    }
    if (reason != NULL) {
        (void)fly_copy_string(out->reason, sizeof out->reason, reason);
    }
}

json_t *builder_describe(const struct builder *builder)
{
    static const char *const places[] = {
        [BUILDER_NOWHERE] = NULL, [BUILDER_LOCAL] = "local", [BUILDER_HOST] = "host"};

    return json_pack("{s:s?,s:s?,s:s?,s:o}", "place", places[builder->place], "host",
                     builder->hosts.count > 0 ? builder->hosts.names[0] : NULL, "image",
                     builder->image[0] != '\0' ? builder->image : NULL, "reason",
                     json_string_nocheck(builder->reason));
}

void builder_put_line(const json_t *described)
{
    const char *place = fly_json_text(described, "place");
    const char *host = fly_json_text(described, "host");
    const char *image = fly_json_text(described, "image");
    char text[2 * FLY_ERROR_TEXT_SIZE + BUILDER_SETTING_SIZE];

    if (described == NULL) {
        return;
    }
    (void)snprintf(text, sizeof text, "%s%s%s%s, because %s",
                   place[0] == '\0'              ? "none"
                   : strcmp(place, "local") == 0 ? "this computer"
                   : host[0] != '\0'             ? "the host "
                                                 : "a host",
                   host, image[0] != '\0' ? " with " : "", image,
                   fly_json_text(described, "reason"));
    command_put_line("builder", text);
}
