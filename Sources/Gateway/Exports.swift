// Makes the document types of APIModel visible wherever Gateway is imported, because its public interface uses them.
@_exported import APIModel
