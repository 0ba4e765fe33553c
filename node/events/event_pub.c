#include "node/events/event_pub.h"

#include <msgpack.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "node/cluster/peers/answer.h"
#include "proto/base/check.h"

enum { MESSAGE_MAX = 2048 }; /* about 25 short keys, and four names */

static int append(void *writer, const char *data, size_t size)
{
    fly_put_bytes(writer, data, size);
    return 0;
}

static void pack_text(msgpack_packer *packer, const char *text)
{
    (void)msgpack_pack_str(packer, strlen(text));
    (void)msgpack_pack_str_body(packer, text, strlen(text));
}

/* An event's JSON object is flat. */
static void pack_value(msgpack_packer *packer, const json_t *value)
{
    if (json_is_string(value)) {
        pack_text(packer, json_string_value(value));
    } else if (json_is_integer(value)) {
        (void)msgpack_pack_int64(packer, json_integer_value(value));
    } else if (json_is_real(value)) {
        (void)msgpack_pack_double(packer, json_real_value(value));
    } else if (json_is_boolean(value)) {
        (void)(json_is_true(value) ? msgpack_pack_true(packer) : msgpack_pack_false(packer));
    } else {
        (void)msgpack_pack_nil(packer);
    }
}

void event_pub_send(struct feed_publisher *publisher, const struct event *event)
{
    uint8_t bytes[MESSAGE_MAX];
    struct fly_writer writer = fly_writer_over(bytes, sizeof bytes);
    const char *type = shape_event_type(event->type);
    struct feed_counters counters;
    struct event_message_pb message;
    msgpack_packer packer;
    const char *key = NULL;
    json_t *value = NULL;

    feed_publisher_counters(publisher, &counters);
    if (counters.opened == counters.closed) {
        return;
    }
    event_message_fill(&message, event);
    json_t *object = shape_event(&message.pb, NULL);
    FLY_CHECK(object != NULL);
    fly_put_bytes(&writer, type, strlen(type));
    fly_put_bytes(&writer, ".", 1);
    fly_put_bytes(&writer, event->region, strlen(event->region));
    fly_put_bytes(&writer, " ", 1);
    msgpack_packer_init(&packer, &writer, append);
    (void)msgpack_pack_map(&packer, json_object_size(object));
    json_object_foreach(object, key, value)
    {
        pack_text(&packer, key);
        pack_value(&packer, value);
    }
    json_decref(object);
    FLY_CHECK(!writer.failed);
    feed_publish(publisher, (struct fly_bytes){.data = bytes, .size = writer.size});
}
