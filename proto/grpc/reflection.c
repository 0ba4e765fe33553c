#include "proto/grpc/reflection.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "google/protobuf/descriptor.pb-c.h"
#include "grpc/health/v1/health.rpc.h"
#include "proto/base/check.h"
#include "proto/rpc/builtin.h"

enum { SERVICES_MAX = 48, FILES_MAX = 64, EXTENSIONS_MAX = 32 };

struct file {
    Google__Protobuf__FileDescriptorProto *parsed;
    ProtobufCBinaryData packed;
};

struct grpc_reflection {
    struct rpc_service services[SERVICES_MAX];
    size_t service_count;
    pthread_mutex_t lock;         /* for loading the files, which the first query does */
    struct file files[FILES_MAX]; /* each after the files that it imports */
    size_t file_count;
};

/* The parts of one answer. */
struct answer {
    Fly__Grpc__Answer message;
    Fly__Grpc__Files files;
    ProtobufCBinaryData descriptors[FILES_MAX];
    Fly__Grpc__Extensions extensions;
    int32_t numbers[EXTENSIONS_MAX];
    Fly__Grpc__Services services;
    Fly__Grpc__Service service[SERVICES_MAX];
    Fly__Grpc__Service *service_list[SERVICES_MAX];
    Fly__Grpc__Status error;
};

struct grpc_reflection *grpc_reflection_create(const struct rpc_service *services, size_t count)
{
    struct grpc_reflection *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL && count < SERVICES_MAX);
    for (size_t i = 0; i < count; i++) {
        r->services[r->service_count++] = services[i];
    }
    r->services[r->service_count++] = grpc_health_serve(NULL, NULL);
    (void)pthread_mutex_init(&r->lock, NULL);
    return r;
}

void grpc_reflection_destroy(struct grpc_reflection *r)
{
    for (size_t i = 0; i < r->file_count; i++) {
        google__protobuf__file_descriptor_proto__free_unpacked(r->files[i].parsed, NULL);
        free(r->files[i].packed.data);
    }
    (void)pthread_mutex_destroy(&r->lock);
    free(r);
}

/* The find functions return file_count if no file matches. */
static size_t find_name(const struct grpc_reflection *r, const char *name)
{
    size_t i = 0;

    while (i < r->file_count && strcmp(r->files[i].parsed->name, name) != 0) {
        i++;
    }
    return i;
}

static size_t find_symbol(const struct grpc_reflection *r, const char *symbol)
{
    size_t i = 0;

    while (i < r->file_count && !rpc_reflection_declares(r->files[i].parsed, symbol)) {
        i++;
    }
    return i;
}

static bool extends(const Google__Protobuf__FieldDescriptorProto *field, const char *type)
{
    return type != NULL && strcmp(field->extendee + 1, type) == 0; /* after the leading dot */
}

static size_t find_extension(const struct grpc_reflection *r, const Fly__Grpc__Extension *wanted)
{
    for (size_t i = 0; i < r->file_count; i++) {
        const Google__Protobuf__FileDescriptorProto *file = r->files[i].parsed;
        for (size_t k = 0; k < file->n_extension; k++) {
            if (file->extension[k]->number == wanted->number &&
                extends(file->extension[k], wanted->containing_type)) {
                return i;
            }
        }
    }
    return r->file_count;
}

static void load_service(struct grpc_reflection *r, struct fly_bytes descriptor)
{
    Google__Protobuf__FileDescriptorSet *set =
        google__protobuf__file_descriptor_set__unpack(NULL, descriptor.size, descriptor.data);

    FLY_CHECK(set != NULL);
    for (size_t i = 0; i < set->n_file; i++) {
        if (find_name(r, set->file[i]->name) < r->file_count) {
            continue;
        }
        size_t size = google__protobuf__file_descriptor_proto__get_packed_size(set->file[i]);
        uint8_t *bytes = malloc(size);
        FLY_CHECK(bytes != NULL && r->file_count < FILES_MAX);
        (void)google__protobuf__file_descriptor_proto__pack(set->file[i], bytes);
        struct file *file = &r->files[r->file_count++];
        file->packed = (ProtobufCBinaryData){size, bytes};
        file->parsed = google__protobuf__file_descriptor_proto__unpack(NULL, size, bytes);
        FLY_CHECK(file->parsed != NULL);
    }
    google__protobuf__file_descriptor_set__free_unpacked(set, NULL);
}

static void load(struct grpc_reflection *r)
{
    (void)pthread_mutex_lock(&r->lock);
    for (size_t i = r->file_count == 0 ? 0 : r->service_count; i < r->service_count; i++) {
        load_service(r, r->services[i].descriptor);
    }
    (void)pthread_mutex_unlock(&r->lock);
}

static void put_error(struct answer *a, enum fly_status status, const char *text)
{
    fly__grpc__status__init(&a->error);
    a->error.has_code = true;
    a->error.code = (int32_t)status;
    a->error.message = (char *)(uintptr_t)text;
    a->message.error = &a->error;
}

/* The file first, then all files that it imports, directly or not. */
static void put_file(const struct grpc_reflection *r, size_t at, struct answer *a)
{
    bool needed[FILES_MAX + 1] = {false};

    if (at == r->file_count) {
        put_error(a, FLY_NOT_FOUND, "no such file, symbol or extension");
        return;
    }
    fly__grpc__files__init(&a->files);
    a->files.descriptors = a->descriptors;
    a->message.files = &a->files;
    needed[at] = true;
    for (size_t i = at + 1; i-- > 0;) {
        const struct file *file = &r->files[i];
        if (!needed[i]) {
            continue;
        }
        a->descriptors[a->files.n_descriptors++] = file->packed;
        for (size_t k = 0; k < file->parsed->n_dependency; k++) {
            needed[find_name(r, file->parsed->dependency[k])] = true;
        }
    }
}

static void put_extensions(const struct grpc_reflection *r, char *type, struct answer *a)
{
    if (find_symbol(r, type) == r->file_count) {
        put_error(a, FLY_NOT_FOUND, "no such type");
        return;
    }
    fly__grpc__extensions__init(&a->extensions);
    a->extensions.type = type;
    a->extensions.numbers = a->numbers;
    a->message.extensions = &a->extensions;
    for (size_t i = 0; i < r->file_count; i++) {
        const Google__Protobuf__FileDescriptorProto *file = r->files[i].parsed;
        for (size_t k = 0; k < file->n_extension; k++) {
            if (extends(file->extension[k], type)) {
                FLY_CHECK(a->extensions.n_numbers < EXTENSIONS_MAX);
                a->numbers[a->extensions.n_numbers++] = file->extension[k]->number;
            }
        }
    }
}

static void put_services(const struct grpc_reflection *r, struct answer *a)
{
    fly__grpc__services__init(&a->services);
    for (size_t i = 0; i < r->service_count; i++) {
        fly__grpc__service__init(&a->service[i]);
        a->service[i].name = (char *)(uintptr_t)r->services[i].name;
        a->service_list[i] = &a->service[i];
    }
    a->services.n_services = r->service_count;
    a->services.services = a->service_list;
    a->message.services = &a->services;
}

void grpc_reflection_answer(struct grpc_reflection *r, const Fly__Grpc__Query *query,
                            void (*send)(void *user, const ProtobufCMessage *answer), void *user)
{
    struct answer a;

    load(r);
    fly__grpc__answer__init(&a.message);
    a.message.host = query->host;
    a.message.query = (Fly__Grpc__Query *)(uintptr_t)query;
    if (query->file_by_name != NULL) {
        put_file(r, find_name(r, query->file_by_name), &a);
    } else if (query->file_by_symbol != NULL) {
        put_file(r, find_symbol(r, query->file_by_symbol), &a);
    } else if (query->file_by_extension != NULL) {
        put_file(r, find_extension(r, query->file_by_extension), &a);
    } else if (query->extensions_of_type != NULL) {
        put_extensions(r, query->extensions_of_type, &a);
    } else if (query->list_services != NULL) {
        put_services(r, &a);
    } else {
        put_error(&a, FLY_INVALID_ARGUMENT, "the reflection request contains no query");
    }
    send(user, &a.message.base);
}
