// The application on openapi-generator's Go client. It prints each request that has succeeded.
package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"

	api "github.com/GIT_USER_ID/GIT_REPO_ID"
)

const (
	prefix = "New York+/ä?#%2F&:"
	key    = prefix + "1"
	yearMs = 365 * 86_400_000
)

type recorder struct{}

func (recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(request)
	if err == nil && response.StatusCode < 300 {
		fmt.Println(request.Method, request.URL.EscapedPath())
	}
	return response, err
}

func connect(url string) *api.APIClient {
	config := api.NewConfiguration()
	config.Servers[0].URL = url
	config.HTTPClient = &http.Client{Transport: recorder{}}
	return api.NewAPIClient(config)
}

func check(err error) {
	if failure, isResponse := err.(*api.GenericOpenAPIError); isResponse {
		panic(fmt.Sprint(failure, " ", string(failure.Body())))
	} else if err != nil {
		panic(err)
	}
}

// must returns the result of a request, which may have no field that the document lacks.
func must[T any](result T, _ *http.Response, err error) T {
	check(err)
	checkDeclared(reflect.ValueOf(result))
	return result
}

func done(_ *http.Response, err error) { check(err) }

func checkDeclared(value reflect.Value) {
	switch value.Kind() {
	case reflect.Pointer:
		checkDeclared(value.Elem())
	case reflect.Slice:
		for at := range value.Len() {
			checkDeclared(value.Index(at))
		}
	case reflect.Struct:
		if value.Type() == reflect.TypeFor[os.File]() {
			return
		}
		if others := value.FieldByName("AdditionalProperties"); others.IsValid() && others.Len() > 0 {
			panic(fmt.Sprint(value.Type(), " lacks ", others))
		}
		for at := range value.NumField() {
			checkDeclared(value.Field(at))
		}
	}
}

func problem[T any](_ T, _ *http.Response, err error) api.Problem {
	return err.(*api.GenericOpenAPIError).Model().(api.Problem)
}

func equal(actual, expected any) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("%#v is not %#v", actual, expected))
	}
}

func file(content []byte) *os.File {
	file, err := os.CreateTemp("", "value")
	check(err)
	_, err = file.WriteAt(content, 0)
	check(err)
	return file
}

func withToken(token string) context.Context {
	return context.WithValue(context.Background(), api.ContextAccessToken, token)
}

func withSession(me *api.Me, response *http.Response, err error) context.Context {
	equal(must(me, response, err).GetUser().CreatedAt > 1<<40, true)
	return withToken(response.Cookies()[0].Value)
}

func main() {
	client := connect(os.Args[1])
	session := withSession(client.AccountsAPI.Login(context.Background()).Login(*api.NewLogin("ada", "correct horse")).Execute())
	token := api.NewToken{Label: "go", TtlMs: api.PtrInt64(yearMs)}
	ctx := withToken(must(client.AccountsAPI.CreateToken(session).NewToken(token).Execute()).Token)
	application(ctx, client.KeysAPI)
	otherKeyOperations(ctx, client.KeysAPI)
	upstashOperations(ctx, client.UpstashAPI)
	accountOperations(ctx, client)
	clusterOperations(ctx, client, os.Args[2], connect(os.Args[4]))
	shardOperations(ctx, client.ClusterAPI, os.Args[3])
	nodeOperations(ctx, client)
}

func application(ctx context.Context, keys *api.KeysAPIService) {
	value := make([]byte, 256)
	for at := range value {
		value[at] = byte(at)
	}
	start := must(keys.GetChanges(ctx).WaitMs(0).Execute()).Position
	version := must(keys.PutKey(ctx, key).Body(file(value)).TtlMs(yearMs).IfNoneMatch("*").Execute()).Version
	read, err := io.ReadAll(must(keys.GetKey(ctx, key).Execute()))
	check(err)
	equal(read, value)
	equal(must(keys.GetKeyTtl(ctx, key).Execute()).GetTtlMs() > 1<<32, true)
	equal(*problem(keys.PutKey(ctx, key).Body(file(value)).IfNoneMatch("*").Execute()).Version, version)
	tag := fmt.Sprintf(`"%d"`, version)
	equal(must(keys.PutKey(ctx, key).Body(file(value)).KeepTtl(true).IfMatch(tag).Execute()).Created, false)
	equal(must(keys.IncrKey(ctx, prefix+"2").Execute()).Value, int64(1))

	encoded := base64.StdEncoding.EncodeToString(value)
	results := must(keys.Batch(ctx).Batch(api.Batch{Steps: []api.Step{
		{StepSetStep: &api.StepSetStep{Op: "set", Key: api.PtrString(prefix + "3"), ValueBase64: &encoded, TtlMs: api.PtrInt64(yearMs)}},
		{StepIncrStep: &api.StepIncrStep{Op: "incr", Key: api.PtrString(prefix + "2"), By: api.PtrInt64(1 << 40)}},
		{StepGetStep: &api.StepGetStep{Op: "get", Key: api.PtrString(prefix + "3")}},
	}}).Execute()).Results
	equal(results[1].GetNumber(), int64(1<<40+1))
	equal(results[2].GetValueBase64(), encoded)

	command := func(words ...api.CommandCommandInner) any {
		return must(keys.RunCommand(ctx).Command(api.Command{Command: words}).Execute()).Result
	}
	word := func(text string) api.CommandCommandInner { return api.CommandCommandInner{String: &text} }
	score := 1_795_475_336.5
	equal(command(word("ZADD"), word(prefix+"4"), api.CommandCommandInner{Float64: &score}, word("ada")), 1.0)
	equal(command(word("ZSCORE"), word(prefix+"4"), word("ada")), score)
	equal(command(word("GET"), word("absent")), nil)

	var found []string
	for cursor := "0"; cursor != ""; {
		page := must(keys.ScanKeys(ctx).Prefix(prefix).Limit(1).Cursor(cursor).Execute())
		for _, item := range page.Items {
			found = append(found, item.GetKey())
		}
		cursor = page.GetCursor()
	}
	slices.Sort(found)
	equal(found, []string{prefix + "1", prefix + "2", prefix + "3", prefix + "4"})

	equal(must(keys.PrefixDelete(ctx).PrefixDeletion(api.PrefixDeletion{Prefix: api.PtrString(prefix)}).Execute()).Keys, int64(4))
	equal(problem(keys.GetKey(ctx, key).Execute()).Gone.Reason, "deleted")

	first := must(keys.GetChanges(ctx).Key(key).After(start).Values(true).Limit(1).Execute())
	equal(first.Items[0].GetValueBase64(), encoded)
	rest := must(keys.GetChanges(ctx).Key(key).After(first.Position).Execute()).Items
	equal([]string{rest[0].Cause, rest[1].Cause}, []string{"put", "delete"})
	equal(strings.Count(must(keys.Watch(ctx).Key(key).After(start).DurationMs(1000).Execute()), `"cause"`), 3)
}
