namespace SsBroker;

/// <summary>Sets the JSON property <c>type</c> of a job. Without this attribute, it is the name of the class.</summary>
/// <param name="name">The kind of job, which is case-sensitive. For the events of a watch, it is the table, such as <c>dbo.Orders</c>.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class JobTypeAttribute(string name) : Attribute
{
    /// <summary>The kind of job.</summary>
    public string Name { get; } = name;
}
