using Akka.Configuration;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.Specs.Stories;

/// <summary>A TestKit spec that shows the product on whole nodes in this process.</summary>
/// <param name="config">The configuration of the application's actor system.</param>
[Collection(nameof(OneStoryAtATime))]
public abstract class Story(Config? config = null) : MultiNodeSpec(config);

/// <summary>The stories run after the other specs, which keep every CPU busy.</summary>
[CollectionDefinition(nameof(OneStoryAtATime), DisableParallelization = true)]
public sealed class OneStoryAtATime;
