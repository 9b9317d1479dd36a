package ternhttp

import "testing"

// A decoder that accepts a body must account for every byte of it.
func FuzzDecoders(f *testing.F) {
	f.Add([]byte("\x02\x00\x00\x00\xc8\x00hi"))
	f.Add([]byte("\x01\x00\x00\x00\xc8\x00hi"))
	f.Add([]byte("\xff\xff\xff\xff\xc8\x00"))
	f.Add(make([]byte, eventHeader))
	f.Add(make([]byte, eventHeader+1))
	f.Fuzz(func(t *testing.T, body []byte) {
		results, err := decodeResults(body, make([]result, 1))
		if err == nil && results[0].err == nil && cap(results[0].body) != len(body)-resultHeader {
			t.Errorf("decoded the reply %q from %q", results[0].body, body)
		}
		events, err := decodeEvents(body, "")
		size := 0
		for _, event := range events {
			size += eventHeader + cap(event.Data)
			if err := event.Cursor.check(); err != nil {
				t.Error(err)
			}
		}
		if err == nil && size != len(body) {
			t.Errorf("decoded %d of %d bytes of events", size, len(body))
		}
	})
}
