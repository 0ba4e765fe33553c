/*
 * image_fixture - small images, written in each form that people have them in: a folder, or a tar
 * archive that may be compressed.
 */
#ifndef FLY_TESTS_IMAGE_FIXTURE_H
#define FLY_TESTS_IMAGE_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <archive.h>
#include <archive_entry.h>
#include <ftw.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/id.h"

enum form { FORM_FOLDER, FORM_TAR, FORM_GZIP, FORM_ZSTD, FORM_COUNT };
enum { DIGEST_TEXT_SIZE = 7 + 64 + 1, IMAGE_PATH_SIZE = 256 };

static const char config_plain[] =
    "{\"architecture\":\"amd64\",\"os\":\"linux\",\"config\":{\"User\":\"1000:50\","
    "\"ExposedPorts\":{\"8080/tcp\":{},\"53/udp\":{},\"443\":{}},\"Env\":[\"PATH=/"
    "bin\",\"A=image\","
    "\"PORT=1\",\"FLY_VM=x\"],\"Entrypoint\":[\"/bin/app\",\"-v\"],\"Cmd\":[\"serve\"],"
    "\"Volumes\":{\"/db\":{}},\"WorkingDir\":\"/srv\",\"StopSignal\":\"SIGQUIT\"}}";

static char image_folder[64]; /* where all of them are */

static int remove_image_file(const char *path, const struct stat *info, int type, struct FTW *place)
{
    (void)info;
    (void)type;
    (void)place;
    return remove(path);
}

static int images_begin(void **state)
{
    (void)state;
    (void)snprintf(image_folder, sizeof image_folder, "/tmp/fly-images-XXXXXX");
    return mkdtemp(image_folder) != NULL ? 0 : -1;
}

static int images_end(void **state)
{
    (void)state;
    return nftw(image_folder, remove_image_file, 8, FTW_DEPTH | FTW_PHYS);
}

/* One that is being written. */
struct writing {
    char path[IMAGE_PATH_SIZE];
    struct archive *archive; /* NULL: a folder */
};

static void write_begin(struct writing *w, const char *name, enum form form)
{
    (void)snprintf(w->path, sizeof w->path, "%s/%s", image_folder, name);
    w->archive = NULL;
    if (form == FORM_FOLDER) {
        assert_int_equal(mkdir(w->path, 0700), 0);
        return;
    }
    w->archive = archive_write_new();
    assert_int_equal(archive_write_set_format_pax_restricted(w->archive), ARCHIVE_OK);
    if (form == FORM_GZIP) {
        assert_int_equal(archive_write_add_filter_gzip(w->archive), ARCHIVE_OK);
    } else if (form == FORM_ZSTD) {
        assert_int_equal(archive_write_add_filter_zstd(w->archive), ARCHIVE_OK);
    }
    assert_int_equal(archive_write_open_filename(w->archive, w->path), ARCHIVE_OK);
}

static void write_entry(struct writing *w, const char *name, const char *link, const void *bytes,
                        size_t size)
{
    struct archive_entry *entry = archive_entry_new();

    archive_entry_set_pathname(entry, name);
    archive_entry_set_filetype(entry, link != NULL ? AE_IFLNK : AE_IFREG);
    archive_entry_set_perm(entry, 0644);
    archive_entry_set_size(entry, (int64_t)size);
    if (link != NULL) {
        archive_entry_set_symlink(entry, link);
    }
    assert_int_equal(archive_write_header(w->archive, entry), ARCHIVE_OK);
    assert_int_equal(archive_write_data(w->archive, bytes, size), size);
    archive_entry_free(entry);
}

static void write_file(struct writing *w, const char *name, const void *bytes, size_t size)
{
    char path[2 * IMAGE_PATH_SIZE];

    if (w->archive != NULL) {
        write_entry(w, name, NULL, bytes, size);
        return;
    }
    (void)snprintf(path, sizeof path, "%s/%s", w->path, name);
    for (char *slash = path + strlen(w->path) + 1; (slash = strchr(slash, '/')) != NULL; slash++) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
}

static void write_text(struct writing *w, const char *name, const char *text)
{
    write_file(w, name, text, strlen(text));
}

/* Under its digest, which comes back as descriptors have it. */
static void write_blob(struct writing *w, const void *bytes, size_t size,
                       char digest[static DIGEST_TEXT_SIZE])
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    char name[DIGEST_TEXT_SIZE + 16];

    (void)crypto_hash_sha256(hash, bytes, size);
    (void)snprintf(digest, DIGEST_TEXT_SIZE, "sha256:");
    fly_hex_encode(hash, sizeof hash, digest + 7);
    (void)snprintf(name, sizeof name, "blobs/sha256/%s", digest + 7);
    write_file(w, name, bytes, size);
}

static void write_end(struct writing *w)
{
    if (w->archive != NULL) {
        assert_int_equal(archive_write_close(w->archive), ARCHIVE_OK);
        (void)archive_write_free(w->archive);
    }
}

struct layer_bytes {
    const void *bytes;
    size_t size;
};

/* Writes config, layers and manifest; the manifest's digest comes back. */
static void write_image(struct writing *w, const char *config, const struct layer_bytes *layers,
                        size_t count, char digest[static DIGEST_TEXT_SIZE])
{
    char text[4096];
    char part[DIGEST_TEXT_SIZE];

    write_blob(w, config, strlen(config), part);
    size_t size =
        (size_t)snprintf(text, sizeof text, "{\"config\":{\"digest\":\"%s\"},\"layers\":[", part);
    for (size_t i = 0; i < count; i++) {
        write_blob(w, layers[i].bytes, layers[i].size, part);
        size += (size_t)snprintf(text + size, sizeof text - size,
                                 "%s{\"mediaType\":\"application/vnd.oci.image.layer.v1.tar\","
                                 "\"digest\":\"%s\",\"size\":%zu}",
                                 i == 0 ? "" : ",", part, layers[i].size);
    }
    (void)snprintf(text + size, sizeof text - size, "]}");
    write_blob(w, text, strlen(text), digest);
}

/* An OCI layout with this one image. */
static void write_layout(struct writing *w, const char *name, enum form form, const char *config,
                         const struct layer_bytes *layers, size_t count)
{
    char digest[DIGEST_TEXT_SIZE];
    char index[256];

    write_begin(w, name, form);
    write_text(w, "oci-layout", "{\"imageLayoutVersion\":\"1.0.0\"}");
    write_image(w, config, layers, count, digest);
    (void)snprintf(index, sizeof index, "{\"manifests\":[{\"digest\":\"%s\"}]}", digest);
    write_text(w, "index.json", index);
    write_end(w);
}

#endif
