// A peer for Tern's sealed UDP, written from docs/protocol/22-transport-security.md (SEC) and
// 10-transport-formats.md (TRN) without reading Tern's source. It sends one message on stream 7,
// or receives one with "listen". It has one link at a time, never rekeys, and reads no peers file.
//
//	go run sealed_peer.go CERTIFICATE-DIRECTORY HOST:PORT [listen]
package main

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"time"
)

const (
	kindData, kindCookieRequest, kindCookie, kindInitiator, kindResponder = 1, 2, 3, 4, 5 // SEC-2
	typeData, typeNak, typeStatus, typeSetup                              = 1, 2, 3, 5    // TRN-1.2

	interval = 100 * time.Millisecond // between retransmissions
)

var (
	le         = binary.LittleEndian
	secret     = random(32)
	errRestart = errors.New("the handshake must start again")
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func random(length int) []byte {
	b := make([]byte, length)
	must(rand.Read(b))
	return b
}

// A link is also the net.Conn on which TLS runs: Read and Write carry the byte streams of SEC-3.2.
type link struct {
	*net.UDPConn
	peer                    *net.UDPAddr
	responder               bool
	number                  uint32
	cookie                  [16]byte // stays zero in the responder
	unread                  bytes.Buffer
	received, sent, counter uint64
	flight                  [][]byte  // the datagrams of the latest flight
	flightTime              time.Time // when it was first sent
	answered                uint64    // how many TLS bytes had arrived by then
	sealer, opener          cipher.AEAD
	accepted                map[uint64]bool // the counters of all opened envelopes
}

func envelope(number uint32, kind byte, value uint64, body []byte) []byte {
	return append(le.AppendUint64(append(le.AppendUint32(nil, number), 1, kind, 0, 0), value), body...)
}

func nonce(header []byte) []byte { return append(make([]byte, 4), header[8:16]...) }

// seal sends a data envelope (SEC-4). Here and elsewhere, a failed send counts as a lost datagram.
func (l *link) seal(plaintext []byte) {
	header := envelope(l.number, kindData, l.counter, nil)
	l.counter++
	l.WriteToUDP(append(header, l.sealer.Seal(nil, nonce(header), plaintext, header)...), l.peer)
}

func (l *link) sendFlight() {
	if !l.responder && l.cookie == [16]byte{} {
		l.WriteToUDP(envelope(l.number, kindCookieRequest, 0, l.cookie[:]), l.peer)
		return
	}
	for _, datagram := range l.flight {
		copy(datagram[16:], l.cookie[:])
		l.WriteToUDP(datagram, l.peer)
	}
}

func (l *link) Write(records []byte) (int, error) {
	kind := byte(kindInitiator)
	if l.responder {
		kind = kindResponder
	}
	if l.answered != l.received {
		l.flight, l.answered = nil, l.received
	}
	for rest := bytes.NewBuffer(records); rest.Len() > 0; {
		part := rest.Next(1100)
		l.flight = append(l.flight, envelope(l.number, kind, l.sent, append(make([]byte, 16), part...)))
		l.sent += uint64(len(part))
	}
	l.flightTime = time.Now()
	l.sendFlight()
	return len(records), nil
}

func (l *link) Read(records []byte) (int, error) {
	for l.unread.Len() == 0 {
		if _, err := l.poll(); err != nil {
			return 0, err
		}
	}
	return l.unread.Read(records)
}

// poll waits up to one interval for an envelope, handles it, and returns its plaintext, if any.
func (l *link) poll() ([]byte, error) {
	b := make([]byte, 65536)
	l.SetReadDeadline(time.Now().Add(interval))
	n, from, err := l.ReadFromUDP(b)
	if err != nil && !l.responder && len(l.accepted) == 0 {
		if time.Since(l.flightTime) > 5*time.Second {
			return nil, errRestart
		}
		l.sendFlight()
	}
	if n < 32 || b[4] != 1 { // This also ignores kinds 6 and 7, which have no body.
		return nil, nil
	}
	number, kind, value, cookie, part := le.Uint32(b), b[5], le.Uint64(b[8:]), b[16:32], b[32:n]
	if l.responder && (kind == kindCookieRequest || kind == kindInitiator) {
		mac := hmac.New(sha256.New, secret)
		fmt.Fprint(mac, from, number)
		if valid := mac.Sum(nil)[:16]; !hmac.Equal(cookie, valid) {
			l.WriteToUDP(envelope(number, kindCookie, 0, valid), from)
		} else if value == 0 && l.number == 0 {
			l.number, l.peer = number, from
		} else if value == 0 && l.number != number {
			return nil, errRestart // The initiator has given up on this link.
		}
	}
	switch {
	case number != l.number:
	case kind == kindData && l.opener != nil && !l.accepted[value]:
		if plaintext, err := l.opener.Open(nil, nonce(b), b[16:n], b[:16]); err == nil {
			l.accepted[value] = true
			return plaintext, nil
		}
	case kind == kindCookie && !l.responder && len(l.accepted) == 0 && !bytes.Equal(cookie, l.cookie[:]):
		if l.received > 0 {
			return nil, errRestart
		}
		copy(l.cookie[:], cookie)
		l.sendFlight()
	case kind == kindInitiator && l.responder && l.sealer != nil:
		l.seal(nil)
	case kind == kindInitiator && l.responder, kind == kindResponder && !l.responder:
		if end := value + uint64(len(part)); value <= l.received && l.received < end && end <= 32<<10 {
			l.unread.Write(part[l.received-value:])
			l.received = end
		} else if l.responder && end == l.answered {
			l.sendFlight()
		}
	}
	return nil, nil
}

// run performs the handshake (SEC-3), and then sends or receives the message.
func (l *link) run(config *tls.Config) error {
	conn := tls.Server(l, config)
	if !l.responder {
		conn, l.number = tls.Client(l, config), le.Uint32(random(4))|1
	}
	err := conn.Handshake()
	if err != nil {
		return err
	}
	state := conn.ConnectionState()
	name := state.PeerCertificates[0].Subject.CommonName
	keys := must(state.ExportKeyingMaterial("EXPORTER-tern-envelope-v1", le.AppendUint32(nil, l.number), 64))
	l.sealer = must(cipher.NewGCM(must(aes.NewCipher(keys[:32]))))
	l.opener = must(cipher.NewGCM(must(aes.NewCipher(keys[32:]))))
	if l.responder {
		l.sealer, l.opener = l.opener, l.sealer
		l.seal(nil)
		return l.subscribe(name)
	}
	for err == nil && len(l.accepted) == 0 {
		if _, err = l.poll(); l.unread.Len() > 0 {
			_, err = conn.Read(make([]byte, 1)) // An alert arrived instead of the confirmation.
		}
	}
	if err == nil {
		l.publish(name)
	}
	return err
}

// frame builds an Aeron frame from the common header (TRN-1.1), 32-bit fields and a payload.
func frame(frameType, flags byte, payload string, fields ...uint32) []byte {
	b := append(le.AppendUint32(nil, uint32(8+4*len(fields)+len(payload))), 0, flags, frameType, 0)
	for _, field := range fields {
		b = le.AppendUint32(b, field)
	}
	return append(b, payload...)
}

func (l *link) publish(name string) {
	const stream, term, termLength, mtu = 7, 0, 65536, 1408
	session := le.Uint32(random(4))
	acknowledged := func(datagram []byte, offset uint32) bool {
		l.seal(datagram)
		f, _ := l.poll() // It cannot fail on an initiator's confirmed link.
		// A status message with the flag 0x80 only asks for a SETUP.
		return len(f) >= 36 && f[6] == typeStatus && f[5]&0x80 == 0 && le.Uint32(f[20:]) >= offset
	}
	for !acknowledged(frame(typeSetup, 0, "", 0, session, stream, term, term, termLength, mtu, 0), 0) {
	}
	fmt.Println(name, "has accepted the stream")
	data := make([]byte, 64) // Frames are aligned to 32 bytes.
	copy(data, frame(typeData, 0xC0, "sealed by Go", 0, session, stream, term, 0, 0))
	for start := time.Now(); !acknowledged(data, 64) && time.Since(start) < time.Second; {
	}
}

func (l *link) subscribe(name string) error {
	var session, stream, term, offset uint32
	status := func() { l.seal(frame(typeStatus, 0, "", session, stream, term, offset, 32768, 1, 0)) }
	for {
		switch f, err := l.poll(); {
		case err != nil:
			return err
		case len(f) >= 40 && f[6] == typeSetup:
			offset, session, stream, term = le.Uint32(f[8:]), le.Uint32(f[12:]), le.Uint32(f[16:]), le.Uint32(f[24:])
			status()
		case len(f) < 32 || f[6] != typeData || le.Uint32(f[12:]) != session:
		case le.Uint32(f[8:]) > offset: // The first message was lost.
			l.seal(frame(typeNak, 0, "", session, stream, term, offset, le.Uint32(f[8:])-offset))
		case le.Uint32(f) == 0: // a heartbeat
			status()
		default:
			fmt.Printf("%s has sent: %s\n", name, f[32:le.Uint32(f)])
			offset += uint32(len(f))
			status()
			return nil
		}
	}
}

func main() {
	listen := len(os.Args) == 4 && os.Args[3] == "listen"
	if len(os.Args) != 3 && !listen {
		log.Fatal("usage: sealed_peer CERTIFICATE-DIRECTORY HOST:PORT [listen]")
	}
	time.AfterFunc(60*time.Second, func() { log.Fatal("timed out after 60 s") })
	dir, roots := os.Args[1], x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(dir + "/ca.pem")))
	config := &tls.Config{
		Certificates:           []tls.Certificate{must(tls.LoadX509KeyPair(dir+"/cert.pem", dir+"/key.pem"))},
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection checks the chain instead, without a host name.
		VerifyConnection: func(state tls.ConnectionState) error {
			options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
			for _, certificate := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(certificate)
			}
			_, err := state.PeerCertificates[0].Verify(options)
			return err
		},
	}
	local, peer := &net.UDPAddr{}, must(net.ResolveUDPAddr("udp", os.Args[2]))
	if listen {
		local, peer = peer, nil
	}
	socket, err := must(net.ListenUDP("udp", local)), errRestart
	for errors.Is(err, errRestart) {
		err = (&link{UDPConn: socket, peer: peer, responder: listen, accepted: map[uint64]bool{}}).run(config)
	}
	if err != nil {
		log.Fatal(err)
	}
}
