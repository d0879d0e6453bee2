// The operations that the application leaves out. Each real response must decode.
package main

import (
	"context"
	"net/http"
	"time"

	api "github.com/GIT_USER_ID/GIT_REPO_ID"
)

func waitUntil(what string, condition func() bool) {
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			panic("waited a minute for " + what)
		}
	}
}

// isReady tolerates only the conflict of a request that comes too early, such as the promotion of a node that lags.
func isReady[T any](result T, response *http.Response, err error) bool {
	if response != nil && response.StatusCode == http.StatusConflict {
		equal(problem(result, response, err).Code, "conflict")
		return false
	}
	must(result, response, err)
	return true
}

func otherKeyOperations(ctx context.Context, keys *api.KeysAPIService) {
	for _, key := range []string{"a:1", "a:2"} {
		must(keys.IncrKey(ctx, key).Addition(api.Addition{By: api.PtrInt64(-1 << 40), TtlMs: api.PtrInt64(yearMs)}).Execute())
	}
	must(keys.HeadKey(ctx, "a:1").Execute())
	must(keys.GetAnalysis(ctx).Execute())
	must(keys.PutKeyTtl(ctx, "a:1").Deadline(api.Deadline{ExpiresAt: api.PtrInt64(1 << 50)}).Execute())
	equal(must(keys.DeleteKeyTtl(ctx, "a:1").Execute()).TtlMs.Get(), (*int64)(nil))
	done(keys.DeleteKey(ctx, "a:1").Execute())
	equal(must(keys.ClearKeys(ctx).Confirm("all").Execute()).Keys, int64(1))
}

func upstashOperations(ctx context.Context, upstash *api.UpstashAPIService) {
	equal(must(upstash.UpstashCommand(ctx).RequestBody([]any{"SET", "visits", 1}).Execute()).Result, "OK")
	replies := must(upstash.UpstashPipeline(ctx).RequestBody([][]any{{"INCR", "visits"}, {"LPOP", "visits"}}).Execute())
	equal([]any{replies[0].Result, replies[1].GetError()[:9]}, []any{2.0, "WRONGTYPE"})
	equal(must(upstash.UpstashTransaction(ctx).RequestBody([][]any{{"GETDEL", "visits"}}).Execute())[0].Result, "2")
}

func accountOperations(ctx context.Context, client *api.APIClient) {
	accounts, users := client.AccountsAPI, client.UsersAPI
	login := *api.NewLogin("bob+test@example.com", "correct horse")
	bob := withSession(accounts.Register(context.Background()).Login(login).Execute())
	bob = withSession(accounts.ChangePassword(bob).PasswordChange(api.PasswordChange{Old: login.Password, New: "battery staple"}).Execute())
	must(accounts.GetMe(bob).Execute())
	done(accounts.DeleteSessions(bob).Execute())
	done(accounts.Logout(bob).Execute())
	done(accounts.DeleteSession(ctx, must(accounts.GetSessions(ctx).Execute()).Items[0].Id).Execute())

	grants := []api.Grant{{Access: "write", Prefix: api.PtrString("shop:")}}
	must(accounts.CreateToken(ctx).User(login.Name).NewToken(api.NewToken{Label: "shop", Grants: grants}).Execute())
	done(accounts.DeleteToken(ctx, must(accounts.GetTokens(ctx).User(login.Name).Execute()).Items[0].Id).Execute())

	must(users.AddUser(ctx).UserAddition(api.UserAddition{Name: "eve", Grants: grants}).Execute())
	must(users.ChangeUser(ctx, "eve").UserChange(api.UserChange{Role: api.PtrString("editor")}).Execute())
	must(users.GetUser(ctx, login.Name).Execute())
	must(users.GetUsers(ctx).Limit(1).Execute())
	done(users.DeleteUser(ctx, "eve").Execute())
	must(users.GetAudit(ctx).Execute())
}

func clusterOperations(ctx context.Context, client *api.APIClient, newPeer string, newcomer *api.APIClient) {
	cluster := client.ClusterAPI
	must(cluster.PutSettings(ctx).SettingsChange(api.SettingsChange{MaxBytes: api.PtrInt64(1 << 33)}).Execute())
	equal(must(cluster.GetSettings(ctx).Execute()).MaxBytes, int64(1<<33))
	must(cluster.RaiseLevel(ctx).WantedLevel(api.WantedLevel{Level: must(cluster.GetLevel(ctx).Execute()).MaxLevel}).Execute())
	must(cluster.PutEvictionRule(ctx).EvictionChange(api.EvictionChange{Class: api.NEVER, Prefix: api.PtrString("lock:")}).Execute())
	must(cluster.GetEviction(ctx).Execute())

	own := must(cluster.GetCluster(ctx).Execute()).Node
	waitUntil("a transfer", func() bool { return isReady(cluster.Transfer(ctx).Transfer(api.Transfer{To: &own}).Execute()) })
	added := must(cluster.AddMember(ctx).MemberAddition(api.MemberAddition{Address: newPeer}).Execute()).Node
	waitUntil("a promotion", func() bool { return isReady(cluster.PromoteMember(ctx, added).Execute()) })
	waitUntil("the new member", func() bool {
		_, _, err := newcomer.ProbesAPI.GetReadiness(ctx).Execute()
		return err == nil
	})
	waitUntil("its leave to stop", func() bool { return isReady(newcomer.ClusterAPI.Stop(ctx).Execute()) })
	waitUntil("its exit", func() bool { return isReady(newcomer.ClusterAPI.Leave(ctx).Execute()) })
	for _, member := range must(cluster.GetCluster(ctx).Execute()).Members {
		if member.Node != own && member.Node != added {
			waitUntil("a removal", func() bool { return isReady(cluster.RemoveMember(ctx, member.Node).Execute()) })
			break
		}
	}
}

func shardOperations(ctx context.Context, cluster *api.ClusterAPIService, peer string) {
	must(cluster.PlaceKeys(ctx).PlacementChange(api.PlacementChange{Mode: "together", Prefix: api.PtrString("q:")}).Execute())
	shard := must(cluster.AddShard(ctx).ShardAddition(api.ShardAddition{Address: peer}).Execute()).Shard
	must(cluster.CancelMoves(ctx).Execute())
	must(cluster.Rebalance(ctx).Rebalance(api.Rebalance{}).Execute())
	waitUntil("the moves", func() bool { return len(must(cluster.GetShards(ctx).Execute()).Moves) == 0 })
	must(cluster.RemoveShard(ctx).ShardRemoval(api.ShardRemoval{Shard: shard, DryRun: api.PtrBool(true)}).Execute())
	equal(must(cluster.GetCluster(ctx).Execute()).HasShards(), true)
}

func nodeOperations(ctx context.Context, client *api.APIClient) {
	node := client.NodeAPI
	waitUntil("a snapshot", func() bool { return isReady(node.Snapshot(ctx).Execute()) })
	waitUntil("a compaction", func() bool { return isReady(node.Compact(ctx).Execute()) })
	must(node.GetBackup(ctx).Execute())
	must(node.GetStats(ctx).Execute())
	waitUntil("a point", func() bool { return len(must(node.GetHistory(ctx).Step(1).Execute()).Points) > 0 })
	must(node.GetSlow(ctx).Execute())
	must(node.GetTotals(ctx).Execute())
	must(node.PutLogLevel(ctx).LogLevel(api.LogLevel{Level: "info"}).Execute())
	must(client.ProbesAPI.GetHealth(ctx).Execute())
}
