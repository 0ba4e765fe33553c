#include "client/deploy/compose/seal.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "client/deploy/compose/values.h"
#include "proto/base/id.h"
#include "proto/model/container/env_names.h"

enum { FILE_BYTES_MAX = 64 << 20, MAGIC_SIZE = sizeof ENV_SEALED_MAGIC - 1 };

/* Without data: the deploy is refused. */
static struct fly_bytes read_content(const struct stack_service *service,
                                     const struct stack_source *source)
{
    const struct dir_part *part = &source->part;
    struct stat info = {0};

    if (part->path == NULL) {
        const char *text = part->content != NULL ? part->content : "";
        return (struct fly_bytes){(const uint8_t *)text, strlen(text)};
    }
    FILE *file = fopen(part->path, "re");
    const bool opened = file != NULL && fstat(fileno(file), &info) == 0;
    const size_t size = (size_t)info.st_size;
    uint8_t *bytes = opened && size <= FILE_BYTES_MAX ? deploy_allocate(size + 1) : NULL;
    if (bytes == NULL || fread(bytes, 1, size + 1, file) != size) {
        stack_add_finding(service->stack->missing,
                          stack_format("%s: %s cannot be uploaded: %s", source->origin,
                                       source->shown,
                                       !opened         ? strerror(errno)
                                       : bytes == NULL ? "it has more than 64 MiB"
                                                       : "it changed while it was read"));
        bytes = NULL;
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return (struct fly_bytes){bytes, size};
}

static void seal_part(struct dir_part *part, struct fly_bytes plain,
                      const uint8_t key[static crypto_secretbox_KEYBYTES])
{
    const size_t head = MAGIC_SIZE + crypto_secretbox_NONCEBYTES;
    const size_t size = head + crypto_secretbox_MACBYTES + plain.size;
    uint8_t *out = deploy_allocate(size);
    uint8_t *nonce = out + MAGIC_SIZE;

    memcpy(out, ENV_SEALED_MAGIC, MAGIC_SIZE);
    /* The key depends on all contents, so one name never has two contents under the same key. */
    (void)crypto_generichash(nonce, crypto_secretbox_NONCEBYTES, (const uint8_t *)part->name,
                             strlen(part->name), NULL, 0);
    (void)crypto_secretbox_easy(out + head, plain.data, plain.size, nonce, key);
    *part =
        (struct dir_part){.name = part->name, .content = (const char *)out, .content_size = size};
}

void seal_sources(struct stack_service *service)
{
    struct fly_bytes *plain = deploy_allocate(service->source_count * sizeof *plain);
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    uint8_t key[crypto_secretbox_KEYBYTES];
    crypto_generichash_state state;
    bool any = false;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof key);
    for (size_t i = 0; i < service->source_count; i++) {
        const struct stack_source *source = &service->sources[i];
        if (source->is_secret) {
            plain[i] = read_content(service, source);
        }
        if (plain[i].data != NULL) {
            const char *label = stack_format("%s %s %s %zu ", service->stack->app, service->name,
                                             source->part.name, plain[i].size);
            (void)crypto_generichash_update(&state, (const uint8_t *)label, strlen(label));
            (void)crypto_generichash_update(&state, plain[i].data, plain[i].size);
            any = true;
        }
    }
    if (!any) {
        return;
    }
    (void)crypto_generichash_final(&state, key, sizeof key);
    for (size_t i = 0; i < service->source_count; i++) {
        if (plain[i].data != NULL) {
            seal_part(&service->sources[i].part, plain[i], key);
        }
    }
    variable.name = stack_format(ENV_SEALED_KEY);
    variable.value = deploy_allocate(2 * sizeof key + 1);
    fly_hex_encode(key, sizeof key, variable.value);
    variables_replace(&service->process.program->variables, &variable);
}
