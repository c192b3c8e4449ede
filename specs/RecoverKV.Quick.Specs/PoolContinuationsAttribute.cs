using System.Reflection;
using Akka.TestKit;
using Xunit.Sdk;

[assembly: RecoverKV.Specs.PoolContinuations]

namespace RecoverKV.Specs;

/// <summary>
/// Continues specs on the thread pool, as in an application. xunit starts a thread for each continuation, and Wine can
/// lose the result of a socket operation whose thread is ending: see <c>specs/windows/controls</c>.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class PoolContinuationsAttribute : BeforeAfterTestAttribute
{
    public override void Before(MethodInfo methodUnderTest)
    {
        // A TestKit has its own context, which keeps the implicit sender.
        if (typeof(TestKitBase).IsAssignableFrom(methodUnderTest.ReflectedType)) return;
        SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
    }
}
