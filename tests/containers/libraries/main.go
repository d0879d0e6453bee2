// An application on go-redis or rueidis with default settings. ../libraries.py describes its arguments and output.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

const script = "return {redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])}"

var (
	ctx                    = context.Background()
	library, address, list = os.Args[1], os.Args[2], os.Args[3]
	password               = os.Getenv("REDIS_PASSWORD")
	// These keys are in different hash slots.
	a, b = list + ":{a}", list + ":{b}"
)

type application interface {
	// work uses several keys at once, and panics on an error or a wrong reply.
	work(value string)
	push(value string) error
}

type withGoRedis struct{ *redis.Client }

func (c withGoRedis) work(value string) {
	must(c.TxPipelined(ctx, func(multi redis.Pipeliner) error {
		multi.Set(ctx, a, value, 0)
		multi.Set(ctx, b, "b", 0)
		return nil
	}))
	expect("MGET", must(c.MGet(ctx, a, b).Result()), []any{value, "b"})
	expect("script", must(redis.NewScript(script).Run(ctx, c, []string{a, b}).StringSlice()), []string{value, "b"})
	expect("DEL", []int64{must(c.Del(ctx, a, b).Result())}, []int64{2})
}

func (c withGoRedis) push(value string) error {
	return c.RPush(ctx, list, value).Err()
}

type withRueidis struct{ rueidis.Client }

func (c withRueidis) work(value string) {
	expect("MGET", must(c.Do(ctx, c.B().Mget().Key(a, b).Build()).AsStrSlice()), []string{"", ""})
	setA, setB := c.B().Set().Key(a).Value(value).Build(), c.B().Set().Key(b).Value("b").Build()
	for _, reply := range c.DoMulti(ctx, c.B().Multi().Build(), setA, setB, c.B().Exec().Build()) {
		must(reply.ToMessage())
	}
	expect("MGET", must(c.Do(ctx, c.B().Mget().Key(a, b).Build()).AsStrSlice()), []string{value, "b"})
	expect("script", must(rueidis.NewLuaScript(script).Exec(ctx, c, []string{a, b}, nil).AsStrSlice()), []string{value, "b"})
	expect("DEL", []int64{must(c.Do(ctx, c.B().Del().Key(a, b).Build()).AsInt64())}, []int64{2})
	c.awaitCached(value + " 1")
	c.awaitCached(value + " 2")
}

// awaitCached writes a value on another connection, and waits until the client's cache returns it. Entries outlive the
// test, so a lost invalidation shows.
func (c withRueidis) awaitCached(value string) {
	key := list + ":cached"
	other := connectGoRedis()
	defer other.Close()
	must(other.Set(ctx, key, value, 0).Result())
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		reply := c.DoCache(ctx, c.B().Get().Key(key).Cache(), time.Hour)
		if must(reply.ToString()) == value && reply.IsCacheHit() {
			return
		}
	}
	panic("the cache does not return " + value)
}

func (c withRueidis) push(value string) error {
	return c.Do(ctx, c.B().Rpush().Key(list).Element(value).Build()).Error()
}

func connectGoRedis() *redis.Client {
	return redis.NewClient(&redis.Options{Addr: address, Password: password})
}

func connect() application {
	if library == "go-redis" {
		return withGoRedis{connectGoRedis()}
	}
	return withRueidis{must(rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}, Password: password}))}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect[T comparable](command string, reply, expected []T) {
	if !slices.Equal(reply, expected) {
		panic(fmt.Sprintf("%s returns %v instead of %v", command, reply, expected))
	}
}

func main() {
	var done atomic.Bool
	go func() {
		must(io.ReadAll(os.Stdin))
		done.Store(true)
	}()
	app := connect()
	app.work("before")
	for n := 0; !done.Load(); n++ {
		if err := app.push(fmt.Sprint(n)); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("ok", n)
		}
		time.Sleep(50 * time.Millisecond)
	}
	app.work("after")
}
