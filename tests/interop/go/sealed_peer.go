// A peer that follows docs/protocol/22-transport-security.md with Go's TLS library. It sets up
// stream 7, waits for a status message, and sends one message.
//
// Usage: go run sealed_peer.go CERTIFICATE-DIRECTORY HOST:PORT
package main

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"log"
	"net"
	"os"
	"time"
)

const (
	kindData          = 1
	kindCookieRequest = 2
	kindCookie        = 3
	kindFromInitiator = 4
	kindFromResponder = 5
	link              = 0x01020304
	fragmentLength    = 200 // shorter than Tern's, so that Tern has to reassemble
)

var order = binary.LittleEndian

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func pack(fields ...any) []byte {
	var buffer bytes.Buffer
	for _, field := range fields {
		must(0, binary.Write(&buffer, order, field))
	}
	return buffer.Bytes()
}

func header(kind uint8, counter uint64) []byte {
	return pack(uint32(link), uint8(1), kind, uint16(0), counter)
}

// await repeats send until a datagram of this kind satisfies accept.
func await(socket net.Conn, kind uint8, send func(), accept func([]byte) bool) {
	buffer := make([]byte, 2048)
	for attempt := 0; attempt < 600; attempt++ {
		send()
		must(0, socket.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
		for {
			length, err := socket.Read(buffer)
			if os.IsTimeout(err) {
				break
			}
			if length >= 16 && bytes.Equal(buffer[:8], header(kind, 0)[:8]) && accept(buffer[:length]) {
				return
			}
		}
	}
	log.Fatalf("no answer of kind %d", kind)
}

// handshakeStream carries TLS bytes in envelopes.
type handshakeStream struct {
	net.Conn
	cookie, sent, unread []byte
	received             uint64
}

func (s *handshakeStream) Write(data []byte) (int, error) {
	s.sent = append(s.sent, data...)
	return len(data), nil
}

func (s *handshakeStream) send() {
	for offset := 0; offset < len(s.sent); offset += fragmentLength {
		fragment := s.sent[offset:]
		if len(fragment) > fragmentLength {
			fragment = fragment[:fragmentLength]
		}
		_, _ = s.Conn.Write(pack(header(kindFromInitiator, uint64(offset)), s.cookie, fragment))
	}
}

func (s *handshakeStream) Read(into []byte) (int, error) {
	if len(s.unread) == 0 {
		await(s.Conn, kindFromResponder, s.send, func(datagram []byte) bool {
			s.unread = pack(datagram[32:])
			return order.Uint64(datagram[8:]) == s.received
		})
		s.received += uint64(len(s.unread))
	}
	length := copy(into, s.unread)
	s.unread = s.unread[length:]
	return length, nil
}

func configuration(directory string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(directory + "/ca.pem")))
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Certificates:       []tls.Certificate{must(tls.LoadX509KeyPair(directory+"/cert.pem", directory+"/key.pem"))},
		InsecureSkipVerify: true, // Peers have no host names; the next line verifies the chain.
		VerifyConnection: func(state tls.ConnectionState) error {
			_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots})
			return err
		},
	}
}

func main() {
	socket := must(net.Dial("udp", os.Args[2]))
	stream := &handshakeStream{Conn: socket}
	requestCookie := func() { _, _ = socket.Write(pack(header(kindCookieRequest, 0), [16]byte{})) }
	await(socket, kindCookie, requestCookie, func(datagram []byte) bool {
		stream.cookie = pack(datagram[16:32])
		return true
	})
	connection := tls.Client(stream, configuration(os.Args[1]))
	must(0, connection.Handshake())
	state := connection.ConnectionState()
	keys := must(state.ExportKeyingMaterial("EXPORTER-tern-envelope-v1", pack(uint32(link)), 64))
	sealing := must(cipher.NewGCM(must(aes.NewCipher(keys[:32]))))
	opening := must(cipher.NewGCM(must(aes.NewCipher(keys[32:]))))

	counter := uint64(0)
	seal := func(frame []byte) {
		head := header(kindData, counter)
		_, _ = socket.Write(sealing.Seal(pack(head), pack(uint32(0), counter), frame, head))
		counter++
	}
	open := func(datagram []byte) []byte {
		return must(opening.Open(nil, pack(uint32(0), datagram[8:16]), datagram[16:], datagram[:16]))
	}
	await(socket, kindData, stream.send, func(datagram []byte) bool { return len(open(datagram)) == 0 })

	// Aeron's frames, for session 42 and stream 7.
	setup := pack(int32(40), uint16(0), uint16(5), []int32{0, 42, 7, 0, 0, 65536, 1408, 0})
	data := pack(int32(44), uint16(0xc000), uint16(1), []int32{0, 42, 7, 0, 0, 0}, []byte("sealed by Go"), [20]byte{})
	await(socket, kindData, func() { seal(setup) }, func(datagram []byte) bool {
		frame := open(datagram)
		return len(frame) >= 36 && order.Uint16(frame[6:]) == 3 && order.Uint32(frame[8:]) == 42
	})
	seal(data)
	fmt.Println(state.PeerCertificates[0].Subject.CommonName, "has accepted the stream")
}
