package sdk

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// behaviour lists what a client does over every protocol.
var behaviour = []struct {
	name string
	test func(t *testing.T, w *world)
}{
	{"messages come back as they were", messagesComeBackAsTheyWere},
	{"keys stay in order in their partition", keysStayInOrderInTheirPartition},
	{"a flush waits for all acknowledgements", aFlushWaitsForAllAcknowledgements},
	{"publish to a partition", publishToAPartition},
	{"what can't be published", whatCantBePublished},
	{"changing a message does not change the log", changingAMessageDoesNotChangeTheLog},
	{"inputs are judged as by a node", inputsAreJudgedAsByANode},
	{"only guilty messages of a rejected batch fail", onlyGuiltyMessagesOfARejectedBatchFail},
	{"a transaction splits batches that are too large", aTransactionSplitsBatchesThatAreTooLarge},
	{"failed publishes are logged and returned", failedPublishesAreLoggedAndReturned},
	{"a failure that the program has taken ends nothing", aFailureThatTheProgramHasTakenEndsNothing},
	{"no way to commit passes a failed result", noWayToCommitPassesAFailedResult},
	{"a failed result concerns only its handler", aFailedResultConcernsOnlyItsHandler},
	{"a Flush returns the failures of earlier calls", aFlushReturnsTheFailuresOfEarlierCalls},
	{"a loop that stops stores its last result", aLoopThatStopsStoresItsLastResult},
	{"a function of Then can commit", aFunctionOfThenCanCommit},
	{"a message whose result has failed is not committed", aMessageWhoseResultHasFailedIsNotCommitted},
	{"no commit passes output that is not written", noCommitPassesOutputThatIsNotWritten},
	{"commits wait for results, and handlers do not", commitsWaitForResultsAndHandlersDoNot},
	{"failures of other goroutines do not end a member", failuresOfOtherGoroutinesDoNotEndAMember},
	{"readers get committed messages unless the client says otherwise", readersGetCommittedMessagesUnlessTheClientSaysOtherwise},
	{"a read that would wait for its own transaction fails", aReadThatWouldWaitForItsOwnTransactionFails},
	{"a pattern leaves out staging topics", alsoInTransact(aPatternLeavesOutStagingTopics)},
	{"each handler gets its own failures from Flush", eachHandlerGetsItsOwnFailuresFromFlush},
	{"a flush does not wait for later messages", aFlushDoesNotWaitForLaterMessages},
	{"handlers can publish while the client closes", handlersCanPublishWhileTheClientCloses},
	{"a publisher for each message leaks nothing", aPublisherForEachMessageLeaksNothing},
	{"a message id takes effect or fails", aMessageIDTakesEffectOrFails},
	{"an id in a header is stored with one warning", anIDInAHeaderIsStoredWithOneWarning},
	{"a group continues at offsets that were set", aGroupContinuesAtOffsetsThatWereSet},
	{"an observer sees the connections of franz-go", anObserverSeesTheConnectionsOfFranzGo},
	{"the only node is kept beyond the silence limit", theOnlyNodeIsKeptBeyondTheSilenceLimit},
	{"nothing works after close", nothingWorksAfterClose},
	{"where reading begins", whereReadingBegins},
	{"a reader waits for more", aReaderWaitsForMore},
	{"a reader ends with its context", aReaderEndsWithItsContext},
	{"a consumer reads new partitions from their beginning", aConsumerReadsNewPartitionsFromTheirBeginning},
	{"a deadline before the end is an error", aDeadlineBeforeTheEndIsAnError},
	{"a start outside the log is reported", aStartOutsideTheLogIsReported},
	{"a start in a missing partition is reported", aStartInAMissingPartitionIsReported},
	{"an open transaction is awaited or reported", anOpenTransactionIsAwaitedOrReported},
	{"a bounded read reports that its topic is gone", aBoundedReadReportsThatItsTopicIsGone},
	{"each bounded read sees the topic as it is now", eachBoundedReadSeesTheTopicAsItIsNow},
	{"what can't be read", whatCantBeRead},
	{"a group goes on where it was", aGroupGoesOnWhereItWas},
	{"manual commits count alone", manualCommitsCountAlone},
	{"a failed handler commits nothing", aFailedHandlerCommitsNothing},
	{"keys are handled in order, at the same time", keysAreHandledInOrderAtTheSameTime},
	{"a message that has waited for its key comes before later ones", aMessageThatHasWaitedForItsKeyComesBeforeLaterOnes},
	{"members share the work", membersShareTheWork},
	{"paused partitions wait", pausedPartitionsWait},
	{"a member seeks", aMemberSeeks},
	{"a seek waits for the running handlers of its partition", aSeekWaitsForTheRunningHandlersOfItsPartition},
	{"a group that began at the end misses nothing in a restart", alsoInTransact(aGroupThatBeganAtTheEndMissesNothingInARestart)},
	{"a manual commit includes the ends at which the group began", aManualCommitIncludesTheEndsAtWhichTheGroupBegan},
	{"new partitions are read from their beginning", alsoInTransact(newPartitionsAreReadFromTheirBeginning)},
	{"a new topic begins at its end unless the group says otherwise", alsoInTransact(aNewTopicBeginsAtItsEndUnlessTheGroupSaysOtherwise)},
	{"the end of committed messages is before an open transaction", theEndOfCommittedMessagesIsBeforeAnOpenTransaction},
	{"a finished group has no lag", alsoInTransact(aFinishedGroupHasNoLag)},
	{"manual commits pass markers but no message", manualCommitsPassMarkersButNoMessage},
	{"a seek in OnAssigned decides the first message", aSeekInOnAssignedDecidesTheFirstMessage},
	{"a group reports deleted messages once", alsoInTransact(aGroupReportsDeletedMessagesOnce)},
	{"a member that does not own its position stays at deleted messages", aMemberThatDoesNotOwnItsPositionStaysAtDeletedMessages},
	{"a running group reports deleted messages and a new one misses none", aRunningGroupReportsDeletedMessagesAndANewOneMissesNone},
	{"a consumer reports deleted messages", aConsumerReportsDeletedMessages},
	{"a group reports a missing topic", alsoInTransact(aGroupReportsAMissingTopic)},
	{"Transact over Kafka creates a missing topic", transactOverKafkaCreatesAMissingTopic},
	{"safe defaults end members and workers when their topic is deleted", safeDefaultsEndMembersAndWorkersWhenTheirTopicIsDeleted},
	{"a member hears of a loss also if it gets the partition back", alsoInTransact(aMemberHearsOfALossAlsoIfItGetsThePartitionBack)},
	{"a member seeks past deleted messages", alsoInTransact(aMemberSeeksPastDeletedMessages)},
	{"a seek reports deleted messages", aSeekReportsDeletedMessages},
	{"a pause outlasts the assignment only with franz-go", alsoInTransact(aPauseOutlastsTheAssignmentOnlyOverKafka)},
	{"a static member keeps its place during a restart", aStaticMemberKeepsItsPlaceDuringARestart},
	{"a static member replaces a crashed one, which stays fenced", aStaticMemberReplacesACrashedOneWhichStaysFenced},
	{"a pattern subscribes to present and later topics", alsoInTransact(aPatternSubscribesToPresentAndLaterTopics)},
	{"a batch is committed as a whole", aBatchIsCommittedAsAWhole},
	{"a stuck key holds up only its partition", aStuckKeyHoldsUpOnlyItsPartition},
	{"stuck partitions share a bounded read-ahead", stuckPartitionsShareABoundedReadAhead},
	{"a partition does not wait for the fetch of another", partitionDoesNotWaitForTheFetchOfAnother},
	{"large messages fill batches and occupy all handlers", largeMessagesFillBatchesAndOccupyAllHandlers},
	{"handlers work on all partitions of a backlog", handlersWorkOnAllPartitionsOfABacklog},
	{"a transaction gets at most MaxBuffered messages", aTransactionGetsAtMostMaxBufferedMessages},
	{"calls before a failed one are committed", callsBeforeAFailedOneAreCommitted},
	{"a call can wait for its messages and for earlier calls", aCallCanWaitForItsMessagesAndForEarlierCalls},
	{"a transaction gets no more bytes than a fetch", aTransactionGetsNoMoreBytesThanAFetch},
	{"a large message gets its turn beside backlogs of short ones", aLargeMessageGetsItsTurnBesideBacklogsOfShortOnes},
	{"a member that is cut off begins no handler", aMemberThatIsCutOffBeginsNoHandler},
	{"a failed message is committed only after its dead letter", aFailedMessageIsCommittedOnlyAfterItsDeadLetter},
	{"a shutdown ends retries without a dead letter", aShutdownEndsRetriesWithoutADeadLetter},
	{"a shutdown makes no dead letters of valid messages", aShutdownMakesNoDeadLettersOfValidMessages},
	{"a shutdown costs a valid job no attempt", aShutdownCostsAValidJobNoAttempt},
	{"a revocation ends only the backoffs of its partitions", aRevocationEndsOnlyTheBackoffsOfItsPartitions},
	{"partitions that stay go on while a revocation waits", partitionsThatStayGoOnWhileARevocationWaits},
	{"a member commits and leaves while a rebalance waits for another", aMemberCommitsAndLeavesWhileARebalanceWaitsForAnother},
	{"a stopping member stays in its group until its handlers return", aStoppingMemberStaysInItsGroupUntilItsHandlersReturn},
	{"a large compressed message gets its whole dead letter", aLargeCompressedMessageGetsItsWholeDeadLetter},
	{"a letter that NATS can't carry names its original", aLetterThatNATSCannotCarryNamesItsOriginal},
	{"an attempt that times out names its option", anAttemptThatTimesOutNamesItsOption},
	{"a batch that times out makes no letters of untried messages", aBatchThatTimesOutMakesNoLettersOfUntriedMessages},
	{"a handler ends the linger of its messages", aHandlerEndsTheLingerOfItsMessages},
	{"limits end the context of a handler", limitsEndTheContextOfAHandler},
	{"safe defaults read committed messages and await published ones", safeDefaultsReadCommittedMessagesAndAwaitPublishedOnes},
	{"every call from every callback works or fails", everyCallFromEveryCallbackWorksOrFails},
	{"publisher options take effect", publisherOptionsTakeEffect},
	{"a full buffer blocks and an unacknowledged message expires", aFullBufferBlocksAndAnUnacknowledgedMessageExpires},
	{"wrappers get the calls of batches and jobs", wrappersGetTheCallsOfBatchesAndJobs},
	{"hooks see what the client does", hooksSeeWhatTheClientDoes},
	{"a topic is made again", aTopicIsMadeAgain},
	{"a publisher goes on with a topic that is made again", aPublisherGoesOnWithATopicThatIsMadeAgain},
	{"a topic is deleted", aTopicIsDeleted},
	{"a deleted topic holds nobody up", aDeletedTopicHoldsNobodyUp},
	{"a member without a common assignor gets the remedy", aMemberWithoutACommonAssignorGetsTheRemedy},
	{"what no group can be", whatNoGroupCanBe},
	{"options that are not positive are the defaults", optionsThatAreNotPositiveAreTheDefaults},
	{"a transaction is seen as a whole", aTransactionIsSeenAsAWhole},
	{"a reader ends before an open transaction", aReaderEndsBeforeAnOpenTransaction},
	{"a later publisher fences an earlier one", aLaterPublisherFencesAnEarlierOne},
	{"a failed message aborts its transaction", aFailedMessageAbortsItsTransaction},
	{"messages without futures count as others do", messagesWithoutFuturesCountAsOthersDo},
	{"a transaction that takes too long is aborted", aTransactionThatTakesTooLongIsAborted},
	{"misused transactions fail at once", misusedTransactionsFailAtOnce},
	{"a failed handler aborts its transaction", aFailedHandlerAbortsItsTransaction},
	{"Transact outlasts a stalled cluster in its handler", transactOutlastsAnOutageInItsHandler},
	{"every message is processed once", everyMessageIsProcessedOnce},
	{"copartitioned members get equal numbers and show their names", copartitionedMembersGetEqualNumbersAndShowTheirNames},
	{"copartitioned sets stay together and are spread", copartitionedSetsStayTogetherAndAreSpread},
	{"a member commits offsets with and without messages", aMemberCommitsOffsetsWithAndWithoutMessages},
	{"a member commits nothing for partitions that it has not", aMemberCommitsNothingForPartitionsThatItHasNot},
	{"a fenced publisher commits no offsets", aFencedPublisherCommitsNoOffsets},
	{"a partition reader waits for transactions and passes aborted ones", aPartitionReaderWaitsForTransactionsAndPassesAbortedOnes},
	{"a partition that is not taken from holds no other up", aPartitionThatIsNotTakenFromHoldsNoOtherUp},
	{"a partition reader returns messages in portions", aPartitionReaderReturnsMessagesInPortions},
	{"a partition reader begins at the start if its offset is gone", aPartitionReaderBeginsAtTheStartIfItsOffsetIsGone},
	{"a partition reader fails if its topic is made again", aPartitionReaderFailsIfItsTopicIsMadeAgain},
	{"a topic is described with its id and configs", aTopicIsDescribedWithItsIDAndConfigs},
	{"messages are deleted up to an offset", messagesAreDeletedUpToAnOffset},
	{"conditions decide about appends", conditionsDecideAboutAppends},
	{"a lookup returns the message as it was", aLookupReturnsTheMessageAsItWas},
	{"conditional writers lose no update", conditionalWritersLoseNoUpdate},
	{"a cancelled write concerns no other call", aCancelledWriteConcernsNoOtherCall},
	{"a cancelled topic change concerns no other call", aCancelledTopicChangeConcernsNoOtherCall},
	{"the delivery timeout ends a first publish in an outage", theDeliveryTimeoutEndsAFirstPublishInAnOutage},
	{"no condition is dropped", noConditionIsDropped},
	{"workers share a partition", workersShareAPartition},
	{"a handler's result decides about its job", aHandlersResultDecidesAboutItsJob},
	{"a stopped worker finishes its jobs and gives the others back", aStoppedWorkerFinishesItsJobsAndGivesTheOthersBack},
	{"a slow job occupies only its handler", aSlowJobOccupiesOnlyItsHandler},
	{"a worker holds one last attempt at a time", aWorkerHoldsOneLastAttemptAtATime},
	{"released jobs are retried on all handlers", releasedJobsAreRetriedOnAllHandlers},
	{"workers keep the order of keys", workersKeepTheOrderOfKeys},
	{"many long reasons are all acknowledged", manyLongReasonsAreAllAcknowledged},
	{"large jobs arrive whole", largeJobsArriveWhole},
	{"half a queue names no staging topic", halfAQueueNamesNoStagingTopic},
	{"a rejected instance spoils no queue", aRejectedQueueLeavesThatOfAnotherInstanceWhole},
	{"streams pass on only valid headers", streamsPassOnOnlyTheHeadersThatAnOutputTakes},
	{"a queue is created by many and keeps an operator's configs", aQueueIsCreatedByManyAndKeepsAnOperatorsConfigs},
	{"a queue that keeps its jobs limits only the finished ones", aQueueThatKeepsItsJobsLimitsOnlyTheFinishedOnes},
	{"a new queue keeps its jobs unless it has a retention", aNewQueueKeepsItsJobsUnlessItHasARetention},
	{"a new ordered queue needs a rule for the keys of its topic", aNewOrderedQueueNeedsARuleForTheKeysOfItsTopic},
	{"each queue of a topic gets all its jobs", eachQueueOfATopicGetsAllItsJobs},
	{"what no worker can do", whatNoWorkerCanDo},
	{"topics are made and changed", topicsAreMadeAndChanged},
	{"a protected topic is not deleted", aProtectedTopicIsNotDeleted},
	{"offsets are listed", offsetsAreListed},
	{"groups are described and deleted", groupsAreDescribedAndDeleted},
	{"the cluster is described", theClusterIsDescribed},
	{"errors of an outage name no other cause", errorsOfAnOutageNameNoOtherCause},
	{"readers report a long outage", readersReportALongOutage},
}

type dialFunc func(context.Context, ...client.Option) (client.Client, error)

func dialer(url string) dialFunc {
	return func(ctx context.Context, opts ...client.Option) (client.Client, error) {
		return client.Connect(ctx, url, opts...)
	}
}

func inMemory(*testing.T) dialFunc {
	m := client.NewMemory()
	return func(_ context.Context, opts ...client.Option) (client.Client, error) { return m.Connect(opts...), nil }
}

// worlds are the protocols, each with a function that starts a cluster for it.
var worlds = []struct {
	name  string
	start func(t *testing.T) dialFunc
}{
	{"memory", inMemory},
	{"kafka", func(t *testing.T) dialFunc { return dialer("kafka://" + oneNode(t).Bootstrap()[0]) }},
	{"websocket", func(t *testing.T) dialFunc { return dialer(oneNode(t).WebSocket()) }},
	{"nats", func(t *testing.T) dialFunc { return dialer(oneNode(t).NATS()) }},
}

// inVirtualTime is for the timing of code that all protocols share.
func inVirtualTime(t *testing.T, test func(*world)) {
	t.Run("memory", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(&world{T: t, dial: inMemory(t), number: new(atomic.Int64)}) })
	})
}

// is reports whether the test runs in the world with this name.
func (w *world) is(name string) bool { return strings.Contains(w.Name(), "/"+name) }

func oneNode(t *testing.T) *cluster.Cluster {
	t.Helper()
	return cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn"),
		cluster.Set("offsets.topic.num.partitions", "3"), cluster.Set("transaction.state.log.num.partitions", "3"),
		cluster.Set("group.initial.rebalance.delay.ms", "0"), cluster.Set("group.min.session.timeout.ms", "1000"),
		cluster.Set("group.consumer.min.heartbeat.interval.ms", "200"), cluster.Set("group.consumer.heartbeat.interval.ms", "200"))
}

// aboutConnections selects the rows of behaviour that the default set runs over WebSocket, which differs from NATS only in its connection.
var aboutConnections = regexp.MustCompile(`come back|members share|large jobs|close|cut off|outage|cancelled`)

// The clients leave no goroutine behind. This test is not parallel, because other tests have goroutines, too.
func TestClientsBehaveTheSameOverEachProtocol(t *testing.T) {
	dials := make([]dialFunc, len(worlds))
	for i, way := range worlds {
		dials[i] = way.start(t)
	}
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) }) // when all subtests have ended
	for i, way := range worlds {
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			number := new(atomic.Int64)
			for _, b := range behaviour {
				if way.name == "websocket" && !aboutConnections.MatchString(b.name) {
					continue
				}
				t.Run(b.name, func(t *testing.T) {
					b.test(t, &world{T: t, dial: dials[i], number: number})
				})
			}
		})
	}
}

func TestClientsBehaveTheSameOverWebSocket(t *testing.T) {
	long.Test(t)
	dial, number := dialer(oneNode(t).WebSocket()), new(atomic.Int64)
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
	for _, b := range behaviour {
		if !aboutConnections.MatchString(b.name) {
			t.Run("websocket/"+b.name, func(t *testing.T) { b.test(t, &world{T: t, dial: dial, number: number}) })
		}
	}
}

// world is a cluster with a protocol to reach it, for one test.
type world struct {
	*testing.T
	dial   dialFunc
	number *atomic.Int64 // of topics that were made
}

// patience is the timeout of every step. No test waits until it passes.
const patience = 2 * time.Minute

func (w *world) connect(opts ...client.Option) client.Client {
	w.Helper()
	c, err := w.dial(w.ctx(), opts...)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() {
		if err := c.Close(); err != nil {
			w.Error("closing:", err)
		}
	})
	return c
}

// ctx returns a context for one step. It costs more than publishing a message, so long loops share one.
func (w *world) ctx() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	w.Cleanup(cancel)
	return ctx
}

// topic makes a topic that no other test has.
func (w *world) topic(c client.Client, partitions int32) string {
	w.Helper()
	name := fmt.Sprintf("topic.%d", w.number.Add(1))
	w.create(c, name, client.TopicConfig{Partitions: partitions})
	return name
}

func (w *world) create(c client.Client, topic string, config client.TopicConfig) {
	w.Helper()
	w.must(c.Admin().CreateTopic(w.ctx(), topic, config))
	w.awaitLeaders(c, topic, config.Partitions)
}

func (w *world) deleteTopic(c client.Client, topic string) {
	w.Helper()
	w.must(c.Admin().DeleteTopic(w.ctx(), topic))
	w.awaitChanges(c)
}

func (w *world) addPartitions(c client.Client, topic string, total int32) {
	w.Helper()
	w.must(c.Admin().AddPartitions(w.ctx(), topic, total))
	w.awaitLeaders(c, topic, total)
}

// publish publishes "key=value" pairs, or values, in order.
func (w *world) publish(c client.Client, topic string, pairs ...string) {
	w.Helper()
	p, ctx := c.Publisher(), w.ctx()
	var futures []*client.Future
	for _, pair := range pairs {
		futures = append(futures, p.PublishAsync(ctx, message(topic, pair)))
	}
	for i, f := range futures {
		if _, err := f.Wait(ctx); err != nil {
			w.Fatalf("publishing %s: %v", pairs[i], err)
		}
	}
	w.must(p.Close(w.ctx())) // its next request for metadata could create a deleted topic again
}
