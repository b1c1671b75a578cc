// A minimal controller to compare the operator with: it reads the three replicas of each timeline and applies a status
// of the operator's length. It ends when it has written as many as it was told, and prints what that took.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
)

const workers = 16

var version = schema.GroupVersion{Group: "safekeeper.dev", Version: "v1alpha1"}

type safekeeper struct {
	id  int64
	url string
}

type reconciler struct {
	client.Client
	http   *http.Client
	left   atomic.Int64
	finish context.CancelFunc
}

func main() {
	// controller-runtime has a flag of the same name in the default set.
	flags := flag.NewFlagSet("minimal-controller", flag.ExitOnError)
	kubeconfig := flags.String("kubeconfig", "", "path of the kubeconfig")
	namespace := flags.String("namespace", "", "namespace of the timelines")
	count := flags.Int64("count", 0, "timelines to write")
	check(flags.Parse(os.Args[1:]))
	ctrl.SetLogger(logr.Discard())
	config, err := clientcmd.BuildConfigFromFlags("", *kubeconfig)
	check(err)
	config.QPS = -1
	manager, err := ctrl.NewManager(config, ctrl.Options{
		Cache:   cache.Options{DefaultNamespaces: map[string]cache.Config{*namespace: {}}},
		Client:  client.Options{Cache: &client.CacheOptions{Unstructured: true}},
		Metrics: server.Options{BindAddress: "0"},
	})
	check(err)
	ctx, finish := context.WithCancel(ctrl.SetupSignalHandler())
	transport := &http.Transport{MaxIdleConnsPerHost: workers}
	r := &reconciler{Client: manager.GetClient(), http: &http.Client{Transport: transport}, finish: finish}
	r.left.Store(*count)
	check(ctrl.NewControllerManagedBy(manager).
		For(object("SafekeeperTimeline")).
		WithEventFilter(predicate.GenerationChangedPredicate{}).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Complete(r))
	check(manager.Start(ctx))
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	cpu := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	fmt.Printf("{\"cpuSeconds\":%f,\"peakMib\":%d}\n", cpu.Seconds(), usage.Maxrss/1024)
}

func (r *reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	timeline := object("SafekeeperTimeline")
	if err := r.Get(ctx, request.NamespacedName, timeline); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	safekeepers, err := r.safekeepers(ctx, timeline)
	if err != nil {
		return ctrl.Result{}, err
	}
	tenantID, _, _ := unstructured.NestedString(timeline.Object, "spec", "tenantId")
	timelineID, _, _ := unstructured.NestedString(timeline.Object, "spec", "timelineId")
	replicas := make([]any, len(safekeepers))
	members := make([]any, len(safekeepers))
	var reads sync.WaitGroup
	for at, each := range safekeepers {
		members[at] = each.id
		reads.Go(func() { replicas[at] = r.read(ctx, each, tenantID, timelineID) })
	}
	reads.Wait()
	status := object("SafekeeperTimeline")
	status.SetName(request.Name)
	status.SetNamespace(request.Namespace)
	status.Object["status"] = statusOf(timeline.GetGeneration(), members, replicas)
	apply := client.ApplyConfigurationFromUnstructured(status)
	if err := r.Status().Apply(ctx, apply, client.FieldOwner("minimal-controller"), client.ForceOwnership); err != nil {
		return ctrl.Result{}, err
	}
	if r.left.Add(-1) == 0 {
		r.finish()
	}
	return ctrl.Result{}, nil
}

func (r *reconciler) safekeepers(ctx context.Context, timeline *unstructured.Unstructured) ([]safekeeper, error) {
	cluster := object("SafekeeperCluster")
	name, _, _ := unstructured.NestedString(timeline.Object, "spec", "clusterRef", "name")
	if err := r.Get(ctx, types.NamespacedName{Namespace: timeline.GetNamespace(), Name: name}, cluster); err != nil {
		return nil, err
	}
	listed, _, err := unstructured.NestedSlice(cluster.Object, "spec", "safekeepers")
	safekeepers := make([]safekeeper, len(listed))
	for at, each := range listed {
		fields := each.(map[string]any)
		safekeepers[at] = safekeeper{id: fields["id"].(int64), url: fields["url"].(string)}
	}
	return safekeepers, err
}

// The fields of a safekeeper's answer that the status shows.
type answer struct {
	FlushLsn      string `json:"flush_lsn"`
	CommitLsn     string `json:"commit_lsn"`
	AcceptorState struct {
		Term  int64 `json:"term"`
		Epoch int64 `json:"epoch"`
	} `json:"acceptor_state"`
	Mconf struct {
		Generation int64 `json:"generation"`
	} `json:"mconf"`
}

func (r *reconciler) read(ctx context.Context, from safekeeper, tenantID, timelineID string) map[string]any {
	replica := map[string]any{
		"safekeeperId": from.id, "state": "Unreachable", "observedAt": time.Now().UTC().Format(time.RFC3339),
	}
	url := fmt.Sprintf("%s/v1/tenant/%s/timeline/%s", from.url, tenantID, timelineID)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	check(err)
	response, err := r.http.Do(request)
	if err != nil {
		return replica
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	var read answer
	if err != nil || response.StatusCode != http.StatusOK || json.Unmarshal(text, &read) != nil {
		return replica
	}
	replica["state"] = "Present"
	replica["generation"] = fmt.Sprint(read.Mconf.Generation)
	replica["term"] = fmt.Sprint(read.AcceptorState.Term)
	replica["lastLogTerm"] = fmt.Sprint(read.AcceptorState.Epoch)
	replica["flushLsn"] = read.FlushLsn
	replica["commitLsn"] = read.CommitLsn
	return replica
}

func statusOf(generation int64, members, replicas []any) map[string]any {
	const message = "Safe: every member has its replica."
	conditions := []any{}
	for _, name := range []string{"Ready", "Reconciling", "Stalled", "Paused", "QuorumIntact"} {
		conditions = append(conditions, map[string]any{
			"type": name, "status": "True", "reason": "AllReplicasPresent", "message": message,
			"observedGeneration": generation, "lastTransitionTime": time.Now().UTC().Format(time.RFC3339),
		})
	}
	return map[string]any{
		"observedGeneration": generation, "redundancy": fmt.Sprintf("%d/%d", len(replicas), len(members)),
		"message": message, "members": members, "replicas": replicas, "conditions": conditions,
	}
}

func object(kind string) *unstructured.Unstructured {
	created := &unstructured.Unstructured{}
	created.SetGroupVersionKind(version.WithKind(kind))
	return created
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
