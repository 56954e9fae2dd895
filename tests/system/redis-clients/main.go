// What go-redis does; see run.
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

var release = redis.NewScript(
	`if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end`)

func step(name string, succeeded bool) {
	if !succeeded {
		fmt.Fprintln(os.Stderr, "wrong result:", name)
		os.Exit(1)
	}
	fmt.Println(name)
}

func main() {
	ctx := context.Background()
	name := os.Args[3]
	client := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(os.Args[1], os.Args[2])})
	defer client.Close()

	written := client.Set(ctx, name+":city", "Uppsala", 0).Err()
	_, missing := client.Get(ctx, name+":none").Result()
	step("reads", written == nil && client.Get(ctx, name+":city").Val() == "Uppsala" && missing == redis.Nil)

	client.Set(ctx, name+":long", "v", 100*time.Second)
	client.Set(ctx, name+":short", "v", 50*time.Millisecond)
	left := client.TTL(ctx, name+":long").Val()
	for client.Get(ctx, name+":short").Err() != redis.Nil {
	}
	step("expires", left > 0 && left <= 100*time.Second)

	transaction := client.TxPipeline()
	number := transaction.Incr(ctx, name+":t")
	text := transaction.Get(ctx, name+":t")
	_, failure := transaction.Exec(ctx)
	step("transacts", failure == nil && number.Val() == 1 && text.Val() == "1")

	lock := name + ":lock"
	locked := client.SetNX(ctx, lock, "me", 30*time.Second).Val() && !client.SetNX(ctx, lock, "other", time.Second).Val()
	kept, _ := release.Run(ctx, client, []string{lock}, "other").Int()
	released, _ := release.Run(ctx, client, []string{lock}, "me").Int()
	step("locks", locked && kept == 0 && released == 1)

	many := map[string]bool{}
	values := []any{}
	for i := range 50 {
		key := fmt.Sprint(name, ":scan:", i)
		many[key] = true
		values = append(values, key, "v")
	}
	client.MSet(ctx, values...)
	for keys := client.Scan(ctx, 0, name+":scan:*", 0).Iterator(); keys.Next(ctx); {
		delete(many, keys.Val())
	}
	step("scans", len(many) == 0)
	count(ctx, client, name)
}

// count counts and writes until standard input ends.
func count(ctx context.Context, client *redis.Client, name string) {
	var end atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		end.Store(true)
	}()
	fmt.Println("counts")
	number, counted, unknown := 0, 0, 0
	failed := []string{}
	for !end.Load() {
		number++
		if failure := client.Incr(ctx, name+":n").Err(); failure == nil {
			counted++
		} else {
			fmt.Fprintln(os.Stderr, "INCR:", failure)
			if !strings.HasPrefix(failure.Error(), "LOADING") {
				unknown++
			}
		}
		if failure := client.Set(ctx, fmt.Sprint(name, ":w:", number), "v", 0).Err(); failure != nil {
			fmt.Fprintln(os.Stderr, "SET:", failure)
			failed = append(failed, fmt.Sprint(number))
		}
	}
	fmt.Println("end", number, counted, unknown, strings.Join(failed, ","))
}
