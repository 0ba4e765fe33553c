#include "client/lib/setting_field.h"

#include <string.h>

#include "proto/base/check.h"

static size_t member_size(const ProtobufCFieldDescriptor *field)
{
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return sizeof(void *);
    }
    switch ((int)field->type) {
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof(protobuf_c_boolean);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        return sizeof(uint64_t);
    default:
        return sizeof(uint32_t);
    }
}

void setting_field_copy(const struct app_setting *setting, Fly__V1__Workload *to,
                        const Fly__V1__Workload *from)
{
    if (setting->field == NULL) {
        return;
    }
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        &fly__v1__workload__descriptor, setting->field);

    FLY_CHECK(field != NULL);
    memcpy((char *)to + field->offset, (const char *)from + field->offset, member_size(field));
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        memcpy((char *)to + field->quantifier_offset, (const char *)from + field->quantifier_offset,
               sizeof(size_t));
    }
}

void setting_field_clear(const struct app_setting *setting, Fly__V1__Workload *workload)
{
    static const Fly__V1__Workload defaults = FLY__V1__WORKLOAD__INIT;

    setting_field_copy(setting, workload, &defaults);
}
